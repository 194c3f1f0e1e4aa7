import type { Clock } from '@quorumlite/runtime'
import type { DiskQueue } from '@quorumlite/storage'
import type { TokenUse } from '@quorumlite/wire'
import type { AccessTable } from '../../replica/state-machine/access-table.ts'
import { forwardedAddress, type Login } from './login-identity.ts'

type TokenLogin = Login & { readonly tokenId: string }

/**
 * The file that keeps the last use of each token across restarts. The uses only inform operators,
 * so an error of either method does not fail the node.
 */
export interface TokenUseFile {
  /** Returns no uses if the file is missing or unreadable. */
  read(): Promise<readonly TokenUse[]>
  write(uses: readonly TokenUse[]): Promise<void>
}

/** The uses are saved at this interval, so a crash loses at most the last minute of them. */
const SAVE_INTERVAL_MS = 60_000

/**
 * When this node has last seen each token. A token is in use while a stream is open with it, so
 * requests cost nothing here. Each node keeps its own uses, so they cause no log entries.
 */
export class TokenUses {
  readonly #clock: Clock
  readonly #disk: Pick<DiskQueue, 'run'>
  readonly #file: TokenUseFile | undefined
  readonly #uses: Map<string, TokenUse>
  readonly #open = new Set<TokenLogin>()
  #isChanged = false
  #saving: Promise<void> | undefined

  /**
   * `saved` is the content that was read from `file`. Without a file, the uses are lost when the
   * process ends.
   */
  constructor(
    clock: Clock,
    disk: Pick<DiskQueue, 'run'>,
    file: TokenUseFile | undefined,
    saved: readonly TokenUse[],
  ) {
    this.#clock = clock
    this.#disk = disk
    this.#file = file
    this.#uses = new Map(saved.map((use) => [use.id, use]))
  }

  /** Counts the token of `login` as in use until `closed` resolves. */
  add(login: TokenLogin, closed: Promise<unknown>): void {
    this.#open.add(login)
    void closed.then(() => {
      this.#open.delete(login)
      this.#record(login)
    })
  }

  /** Returns the last use of each token, and forgets tokens that no longer exist. */
  list(access: AccessTable): TokenUse[] {
    for (const login of this.#open) this.#record(login)
    for (const id of this.#uses.keys()) if (!access.token(id)) this.#uses.delete(id)
    return [...this.#uses.values()]
  }

  /** Saves the uses at regular intervals, until the clock is closed. */
  start(state: { readonly access: AccessTable }): void {
    if (!this.#file) return
    this.#clock.setTimer(SAVE_INTERVAL_MS, () => {
      void this.save(state.access).then(() => this.start(state))
    })
  }

  /** Writes the file if a token was used since the last call. Never rejects. */
  async save(access: AccessTable): Promise<void> {
    await this.#saving
    const file = this.#file
    if (!file || (!this.#isChanged && this.#open.size === 0)) return
    const uses = this.list(access)
    this.#isChanged = false
    // The error is not reported here, because the storage reports a failing disk. The next call
    // tries again.
    this.#saving = this.#disk
      .run('write', () => file.write(uses))
      .catch(() => void (this.#isChanged = true))
    await this.#saving
  }

  /**
   * Records a use of the login's token. For a gateway, the time and address are those of its latest
   * request: it keeps streams open to all nodes, so an open stream does not show that the token is
   * used.
   */
  #record({ tokenId: id, address: own, forwarded }: TokenLogin): void {
    const atMs = Math.floor(forwarded?.atMs ?? this.#clock.wallMs())
    if (atMs < (this.#uses.get(id)?.atMs ?? 0) && forwarded) return
    this.#uses.set(id, { id, atMs, address: forwardedAddress(own, forwarded?.address) })
    this.#isChanged = true
  }
}
