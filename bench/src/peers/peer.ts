// Other databases that keep three replicas and sync before they answer.

export interface PeerSettings {
  readonly kind: 'etcd' | 'dqlite'
  readonly origin: string
  readonly callers: number
  readonly seconds: number
  readonly warmUpSeconds: number
}

/** A client of a peer that supports concurrent requests. */
export interface PeerClient extends Disposable {
  /** Resolves when the value is durable on a quorum. */
  put(key: string, value: Uint8Array): Promise<void>
}
