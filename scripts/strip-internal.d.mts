export function stripInternal(code: string): string
