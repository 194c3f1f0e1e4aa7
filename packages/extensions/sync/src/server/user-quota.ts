import { SyncError } from '../api/sync-error.ts'

/** Limits how much of something each user may hold at a time. */
export class UserQuota {
  readonly #max: number
  readonly #subject: string
  readonly #held = new Map<string, number>()

  /** @param subject ends the message "this user has too many …" */
  constructor(max: number, subject: string) {
    this.#max = max
    this.#subject = subject
  }

  hasRoom(user: string, amount: number): boolean {
    return (this.#held.get(user) ?? 0) + amount <= this.#max
  }

  /**
   * Counts an amount against a user until the result is disposed for the first time.
   *
   * @throws SyncError UNAVAILABLE if the user would hold more than the limit
   */
  take(user: string, amount: number): Disposable {
    if (!this.hasRoom(user, amount))
      throw new SyncError('UNAVAILABLE', `this user has too many ${this.#subject}`)
    this.#add(user, amount)
    return {
      [Symbol.dispose]: () => {
        this.#add(user, -amount)
        amount = 0
      },
    }
  }

  #add(user: string, amount: number): void {
    const sum = (this.#held.get(user) ?? 0) + amount
    if (sum === 0) this.#held.delete(user)
    else this.#held.set(user, sum)
  }
}
