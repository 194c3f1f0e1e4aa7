import { Command, CommanderError, type ParseOptionsResult } from '@commander-js/extra-typings'
import { QuorumliteError, PRODUCT_VERSION } from '@quorumlite/wire'
import { checkEnvironment } from './check-environment.ts'
import { checkPaths } from './check-paths.ts'
import { usage, type CommandIo } from './command-types.ts'
import { COMMANDS } from './commands/index.ts'
import { OutputErrors } from './output-errors.ts'
import { toJson } from './output.ts'

const EXIT_FAILURE = 1
const EXIT_USAGE = 2
/**
 * Matches secrets and tokens, to redact them. An error would otherwise quote one that was given in
 * the wrong place.
 */
const CREDENTIAL = /(ql[stj]_)[\w-]{16,}/g

/** Runs a command line and prints its error, if any. Resolves with the exit code. */
export async function runCommand(args: readonly string[], io: CommandIo): Promise<number> {
  const output = new OutputErrors(io)
  const exitCode = await parseAndRun(args, io, output)
  return (await output.hasFailed()) ? exitCode || EXIT_FAILURE : exitCode
}

async function parseAndRun(
  args: readonly string[],
  io: CommandIo,
  output: OutputErrors,
): Promise<number> {
  let exitCode = 0
  // `help COMMAND` is rewritten, because only the chosen command is loaded.
  const words = args[0] === 'help' ? [...args.slice(1), '--help'] : args
  const chosen = words.find((word) => !word.startsWith('-'))
  let called = 'quorumlite'
  const program = createProgram(io)
  program.hook('preAction', async (_, action) => {
    checkPaths(action)
    // A probe reads no variables, and its failure would get a healthy service restarted.
    if (called !== 'quorumlite health') await checkEnvironment(action, process.env, io)
  })
  try {
    for (const [name, summary, load, task] of COMMANDS) {
      const command = new Subcommand(name).copyInheritedSettings(program).summary(summary)
      program.addCommand(command.helpGroup(`${task}:`))
      if (name !== chosen) continue
      called += ` ${name}`
      // Commander sets the defaults of negated options before it calls a hook, so a hook is too late.
      const { define } = await load()
      define(command, io, (code) => (exitCode = code))
    }
    await program.enablePositionalOptions().parseAsync(words, { from: 'user' })
    return exitCode
  } catch (error) {
    if (await output.includes(error)) return exitCode
    const json = args.includes('--json')
    if (!(error instanceof CommanderError)) return report(error, json, io)
    if (error.code === 'commander.help') return EXIT_USAGE
    if (error.exitCode === 0) return 0
    const message = error.message.replace(/^error: /, '').replace(/\n\((.*)\)$/, '. $1')
    const hint = `See '${called} --help'.`
    return report(new QuorumliteError('INVALID_ARGUMENT', message, { hint }), json, io)
  }
}

function createProgram(io: CommandIo): Command {
  const print = (text: string): void => io.out(text.trimEnd())
  return new Command('quorumlite')
    .description(`quorumlite ${PRODUCT_VERSION}: highly available SQLite, replicated with Raft`)
    .version(PRODUCT_VERSION, '-v, --version', 'print the version')
    .helpOption('-h, --help', 'show this help')
    .helpCommand(false)
    .addHelpText('after', "\nRun 'quorumlite COMMAND --help' for details about a command.")
    .configureHelp({
      // The help of an action also lists the options of its command, but not those of the program,
      // such as --version.
      showGlobalOptions: true,
      visibleGlobalOptions: ({ parent }) => (parent?.parent ? [...parent.options] : []),
      // The lines of a paragraph are joined, so that commander wraps it to the terminal. Indented
      // lines stay apart.
      commandDescription: (command) => command.description().replaceAll(/(?<=.)\n(?=\S)/g, ' '),
    })
    .configureOutput({ writeOut: print, writeErr: print, outputError: () => undefined })
    .exitOverride()
}

class Subcommand extends Command {
  override parseOptions(args: string[]): ParseOptionsResult {
    const find = (flag: string) =>
      this.options.find((each) => [each.short, each.long].includes(flag))
    for (const [i, flag] of args.entries()) {
      if (flag === '--') break
      if (find('--db')) args[i] = flag.replace(/^--database(?==|$)/, '--db')
      // Commander would let the later of two opposite flags win.
      const opposite = flag.replace(/^--no-/, '--')
      if (find(flag)?.negate && find(opposite) && args.includes(opposite))
        throw usage(`option '${opposite}' cannot be used with option '${flag}'`)
      // Commander would read `--data $UNSET --bootstrap` as a directory named --bootstrap.
      if (find(args[i]!)?.required && /^-\D/.test(args[i + 1] ?? '')) {
        throw usage(`option '${flag}' requires a value, but is followed by another option`)
      }
    }
    const { operands, unknown } = super.parseOptions(args)
    // `list` is the default action. It is not commander's default command, with which a misspelled
    // action would become an argument of `list`.
    if (this.commands.length > 0 && operands.length + unknown.length === 0) operands.push('list')
    // `=value` is cut from an unknown option, because commander suggests a similar name only
    // without it.
    const [name] = unknown[0]?.split('=') ?? []
    if (!name || find(name)) return { operands, unknown }
    // Commander does not suggest an option of which a word was left out, such as --fixed-role for
    // --role.
    const longer = this.options.find(({ long }) => `${long}-`.includes(`-${name.slice(2)}-`))
    if (longer && /^--\w/.test(name))
      throw usage(`unknown option '${name}'. Did you mean ${longer.long}?`)
    return { operands, unknown: unknown.with(0, name) }
  }
}

function report(error: unknown, json: boolean, io: CommandIo): number {
  const redact = (text: string): string => text.replaceAll(CREDENTIAL, '$1...')
  if (!(error instanceof QuorumliteError)) {
    io.err(redact(`quorumlite: ${(error instanceof Error && error.stack) || String(error)}`))
    return EXIT_FAILURE
  }
  const { code, message, hint, retryable } = error
  if (json) io.out(redact(toJson({ error: { code, message, hint, retryable } })))
  else io.err(redact(`quorumlite: ${message} (${code})${hint ? `\n  ${hint}` : ''}`))
  return code === 'INVALID_ARGUMENT' ? EXIT_USAGE : EXIT_FAILURE
}
