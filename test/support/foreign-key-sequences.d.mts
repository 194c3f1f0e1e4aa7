export function createPicker(seed: number): <T>(list: readonly T[]) => T
export function checkSequence(
  seed: number,
  database: { execute(sql: string): Promise<unknown>; query(sql: string): Promise<object[]> },
  send: (sql: string) => Promise<unknown>,
  options?: { readonly mayRefuse?: boolean },
): Promise<void>
