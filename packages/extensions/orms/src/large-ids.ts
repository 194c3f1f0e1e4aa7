// Sequelize and TypeORM compute the IDs of inserted rows from the last one. They expect a number, so
// an ID above 2^53-1 would make them throw after the insert has been committed.

interface SequelizeQuery {
  readonly instance?: object
  readonly options: { readonly type?: string }
  _handleQueryResponse: (statement: { lastID?: unknown }, ...rest: unknown[]) => unknown
}

interface TypeormColumn {
  readonly type: unknown
  readonly generationStrategy?: string
  createValueMap(value: unknown): object
}

interface TypeormDriver {
  createGeneratedMap: (
    metadata: { readonly generatedColumns: readonly TypeormColumn[] },
    lastId: unknown,
    index: number,
    count: number,
  ) => object | undefined
  prepareHydratedValue: (value: unknown, column: TypeormColumn) => unknown
}

/** Makes a bulk insert of Sequelize report large IDs. */
export function keepSequelizeIntegers(given: object): void {
  const query = given as SequelizeQuery
  const handle = query._handleQueryResponse.bind(query)
  query._handleQueryResponse = (statement, ...rest) => {
    const { lastID } = statement
    if (typeof lastID !== 'bigint' || query.instance || query.options.type !== 'INSERT')
      return handle(statement, ...rest)
    // With 0 as the last ID, Sequelize computes the offset of each row from it.
    const standIn = Object.create(statement, { lastID: { value: 0 } }) as object
    const [rows, changes] = handle(standIn, ...rest) as [unknown, number]
    if (!Array.isArray(rows)) return [lastID, changes]
    for (const row of rows as Record<string, number | bigint>[])
      for (const key of Object.keys(row)) row[key] = shifted(lastID, Number(row[key]))
    return [rows, changes]
  }
}

/** Makes TypeORM's driver report large IDs, and pass bigints on to properties of the type Number. */
export function keepTypeormIntegers(given: object): void {
  const driver = given as TypeormDriver
  const createGeneratedMap = driver.createGeneratedMap.bind(driver)
  driver.createGeneratedMap = (metadata, lastId, index, count) => {
    if (typeof lastId !== 'bigint') return createGeneratedMap(metadata, lastId, index, count)
    const column = metadata.generatedColumns.find((it) => it.generationStrategy === 'increment')
    return column?.createValueMap(shifted(lastId, index + 1 - count))
  }
  const hydrate = driver.prepareHydratedValue.bind(driver)
  driver.prepareHydratedValue = (value, column) => {
    if (typeof value !== 'bigint' || column.type !== Number) return hydrate(value, column)
    if (Number.isSafeInteger(Number(value))) return hydrate(Number(value), column)
    return hydrate(value, Object.create(column, { type: { value: 'bigint' } }) as TypeormColumn)
  }
}

function shifted(id: bigint, offset: number): number | bigint {
  const sum = id + BigInt(offset)
  return Number.isSafeInteger(Number(sum)) ? Number(sum) : sum
}
