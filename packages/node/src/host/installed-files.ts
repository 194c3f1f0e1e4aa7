// Workers, WebAssembly and LevelDB are loaded from the files of the installed packages, which a
// bundle of a service does not have.

/** Never called. A bundler that includes this package cannot resolve the import, and fails with its text. */
export function refuseBundling(): Promise<unknown> {
  return import(
    // @ts-expect-error -- there is no such file
    './ quorumlite cannot be bundled. Mark quorumlite and the @quorumlite packages as external, by serverExternalPackages in Next.js'
  )
}

const MISSING_FILE_CODES: readonly unknown[] = [
  'MODULE_NOT_FOUND',
  'ERR_MODULE_NOT_FOUND',
  'ENOENT',
]

/** Options of the error for a worker that has exited, if the installation is the reason. */
export function installationFault(
  cause: NodeJS.ErrnoException,
): { readonly hint: string; readonly retryable: false } | undefined {
  if (MISSING_FILE_CODES.includes(cause.code)) {
    const hint =
      'quorumlite cannot be bundled or copied in parts. Mark it as external, and install it where the service runs.'
    return { hint, retryable: false }
  }
  if (cause.code === 'ERR_DLOPEN_FAILED' || cause.message.includes('No native build')) {
    const hint =
      'LevelDB has no binary for this system. Install a C++ compiler, allow the install script of classic-level, and install again.'
    return { hint, retryable: false }
  }
  return undefined
}
