export interface ErrorBody {
  readonly code?: string | null | undefined
  readonly message: string
  readonly hint?: string | undefined
}

const MAY_BE_APPLIED = 'If you were making a change, it may have been applied.'
const TOO_LARGE = 'Request fewer rows or smaller values.'

/** These hints replace the gateway's, which name options of the driver or the command line. */
const HINTS: Readonly<Record<string, string>> = {
  ARCHIVE_AMBIGUOUS: 'Choose another point in time.',
  DATABASE_BUSY: 'A transaction or long write did not finish in time. Try again later.',
  DATABASE_EXISTS: 'Choose a different name.',
  DATABASE_NOT_FOUND: 'Check the name on the Databases page.',
  INTERRUPTED: 'Optimize the statement, for example by adding an index.',
  LOWER_AVAILABILITY: 'First, start or remove the nodes that are down.',
  NODE_STALLED: 'Check the Cluster page for problems.',
  NOT_IN_ARCHIVE: 'Choose a time within the recovery window on the Archive page.',
  OUTCOME_UNKNOWN: 'The change may have been applied. Check before you repeat it.',
  RESPONSE_TOO_LARGE: TOO_LARGE,
  RESULT_TOO_LARGE: TOO_LARGE,
  TIMEOUT: 'Check the Cluster page for problems, or optimize the statement.',
  TRANSACTION_TIMEOUT: 'The transaction was rolled back. Split it into shorter ones.',
}

const IN_DOUBT_CODES = /^(NO_RESPONSE|ERROR|INTERNAL|OUTCOME_UNKNOWN|RESULT_NOT_KEPT)$/

/** An error that the gateway has reported, or the lack of a response. */
export class GatewayError extends Error {
  readonly code: string
  readonly hint: string | undefined

  constructor({ code, message, hint }: ErrorBody) {
    const ownHint = HINTS[code ?? '']
    // The libSQL endpoints append the hint to the message.
    super(ownHint && hint === undefined ? message.replace(/\. [A-Z][^]*/, '') : message)
    this.code = code ?? 'ERROR'
    this.hint = ownHint ?? hint
  }
}

/** Whether a change that has failed with this error may have been applied nevertheless. */
export function isInDoubt(error: unknown): boolean {
  return !(error instanceof GatewayError) || IN_DOUBT_CODES.test(error.code)
}

export function noResponse(isChange: boolean): GatewayError {
  const hint = 'Check that the gateway is running and that your network connection works.'
  return new GatewayError({
    code: 'NO_RESPONSE',
    message: 'The gateway is not responding.',
    hint: isChange ? `${hint} ${MAY_BE_APPLIED}` : hint,
  })
}

/** Returns the error for a response with a status of 400 or higher. */
export function errorOfResponse(status: number, text: string): GatewayError {
  try {
    // The gateway's own API wraps an error in `{ error }`, but the libSQL endpoints do not.
    const body = JSON.parse(text) as ErrorBody & { error?: ErrorBody }
    const error = body.error?.message ? body.error : body
    if (error.message) return new GatewayError(error)
  } catch {
    // The body is not JSON, for example because a proxy has answered in HTML.
  }
  const message = `The gateway returned HTTP status ${status}.`
  return new GatewayError(
    status < 500 ? { code: 'REFUSED', message } : { message, hint: MAY_BE_APPLIED },
  )
}
