export function joinBlocks(blocks: readonly string[]): string
