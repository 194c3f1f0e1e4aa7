/**
 * Whether `name`, in lower case, is that of a function which this build adds to those of SQLite.
 * wasm/src/functions/added-functions.c registers them.
 */
export function isAddedFunction(name: string): boolean {
  return ADDED_FUNCTION.test(name)
}

const ADDED_FUNCTION =
  /^(regexp|casefold|unicode_(lower|upper)|uuid[47]|libsql_vector_idx|vector(32|64|16|b16|8|1bit|_extract|_distance_(cos|l2))?)$/
