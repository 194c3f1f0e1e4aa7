// The supervisor's side of `quorumlite program exec`. The command runs as a child of that process,
// which pauses and ends it when the supervisor says so.

import { settlesWithin, systemClock } from '@quorumlite/runtime'
import type { Channel, LocalSocket } from '@quorumlite/transport'
import type { Account } from '../program/account.ts'

export const SIDE_COMMAND_SOCKET: LocalSocket = {
  purpose: 'run',
  keyFile: 'run.key',
}

export interface SideSettings {
  readonly account: Account | undefined
  readonly hasS3Archive: boolean
}

/** What the supervisor sends. The other side sends one empty frame, when its command has ended. */
export type SideMessage =
  | { readonly kind: 'refused'; readonly primary: number | null }
  | ({ readonly kind: 'start' } & SideSettings)
  | { readonly kind: 'pause' | 'resume' | 'end' | 'committed' }

const END_MS = 2_000

export function sendSideMessage(channel: Channel, message: SideMessage): void {
  channel.send(Buffer.from(JSON.stringify(message)))
  channel.flush()
}

/** The commands that run beside the program during one primary term. */
export class SideCommands {
  readonly #channels = new Set<Channel>()

  get isEmpty(): boolean {
    return this.#channels.size === 0
  }

  add(
    channel: Channel,
    { account, hasS3Archive }: SideSettings,
    confirm: () => Promise<void>,
  ): void {
    this.#channels.add(channel)
    void channel.closed.then(() => this.#channels.delete(channel))
    channel.onFrame(() => {
      confirm().then(
        () => sendSideMessage(channel, { kind: 'committed' }),
        (error: Error) => channel.abort(error),
      )
    })
    sendSideMessage(channel, { kind: 'start', account, hasS3Archive })
  }

  tell(kind: 'pause' | 'resume' | 'end'): void {
    for (const channel of this.#channels) sendSideMessage(channel, { kind })
  }

  /** Resolves when all commands have ended. */
  async end(): Promise<void> {
    this.tell('end')
    const channels = [...this.#channels]
    await settlesWithin(systemClock, END_MS, Promise.all(channels.map(({ closed }) => closed)))
    for (const channel of channels) channel.abort(new Error('the command did not exit in time'))
  }
}
