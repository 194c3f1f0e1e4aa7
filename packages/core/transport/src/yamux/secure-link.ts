// The encrypted connection below a yamux session.

/**
 * The most plaintext in one Noise message. With the authentication tag, that makes 65,535 bytes.
 */
export const LINK_WRITE_BYTES_MAX = 65_519

export interface SecureLinkEvents {
  /** Delivers decrypted bytes in order. They are only valid during the call. */
  onData(bytes: Uint8Array): void
  /** `unsentBytes` has fallen below `LINK_HIGH_WATER_BYTES`. */
  onDrain(): void
  /** The connection was closed, by either end. This is the last event. */
  onClose(): void
}

export interface SecureLink {
  /** Starts reading. Call it once. */
  attach(events: SecureLinkEvents): void
  /**
   * Sends 1 to `LINK_WRITE_BYTES_MAX` bytes, which the caller may change after the call. Causes no
   * event within the call, and has no effect on a closed link.
   */
  write(bytes: Uint8Array): void
  /** Bytes that the operating system has not taken yet. */
  readonly unsentBytes: number
  abort(reason: Error): void
}
