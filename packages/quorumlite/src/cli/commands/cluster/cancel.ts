import { clusterOf, nodeOfActivity } from '@quorumlite/cluster'
import type { CancelOutcome } from '@quorumlite/wire'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { toJson } from '../../output.ts'
import { checkedBy } from '../../option-parsers.ts'

const OUTCOMES: Readonly<Record<CancelOutcome, string>> = {
  cancelled: 'was cancelled',
  finished: 'has finished before it could be cancelled',
  pending: "has not ended yet: 'quorumlite activity' shows what it waits for",
}

export const define: DefineCommand = (command, io, setExitCode) => {
  withConnection(command)
    .description(`Ends a statement, a transaction or a client. Its caller gets the error CANCELLED,
and nothing of it is committed. A client may connect again: revoke its token to keep it out. The
exit code is 1 if it has finished first, or has not ended within a second.`)
    .argument('<ID>', "from 'quorumlite activity'", checkedBy(nodeOfActivity))
    .action(async (id, options) => {
      await using client = await connectBy(options)
      const outcome = await clusterOf(client).cancel(id)
      io.out(options.json ? toJson({ id, outcome }) : `${id} ${OUTCOMES[outcome]}`)
      if (outcome !== 'cancelled') setExitCode(1)
    })
}
