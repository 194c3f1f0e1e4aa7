/** The directory for what the tests download or build once. */
export const CACHE: string

export function installAddon(project: string, name: string, file: string): void
