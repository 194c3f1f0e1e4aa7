import type { SqlClient } from '../../api/sql-client.ts'
import { linkTo } from '../../route.ts'
import { readDetails, type Table } from '../../sql/schema.ts'
import { Badge, Card, CodeBlock, ListTable } from '../../ui/controls.tsx'
import { SqlText } from '../../ui/sql-text.tsx'
import { Loaded } from '../../ui/states.tsx'
import { useResource } from '../../ui/use-resource.ts'

export function TableSchema(props: { client: SqlClient; database: string; table: Table }) {
  const { client, database, table } = props
  const details = useResource((signal) => readDetails(client, table.name, signal), [table])
  return (
    <div class="schema">
      <Loaded from={details}>
        {({ foreignKeys, definitions }) => (
          <>
            <Card title="Columns" aside={<Badge>{table.columns.length}</Badge>}>
              <ListTable
                label="Columns"
                headings={['Name', 'Type', 'Constraints', 'Default', 'References']}
              >
                {table.columns.map(
                  ({ name, type, notNull, defaultSql, keyPosition, isGenerated }) => (
                    <tr>
                      <th scope="row">{name}</th>
                      <td class="mono muted">{type.toLowerCase()}</td>
                      <td>
                        {keyPosition > 0 && <Badge tone="accent">primary key</Badge>}{' '}
                        {notNull && <Badge>not null</Badge>}{' '}
                        {isGenerated && <Badge>generated</Badge>}
                      </td>
                      <td>{defaultSql && <SqlText sql={defaultSql} />}</td>
                      <td>
                        {foreignKeys
                          .filter(({ from }) => from === name)
                          .map((key) => (
                            <div>
                              <a href={linkTo('databases', database, key.table)}>
                                {key.to ? `${key.table}.${key.to}` : key.table}
                              </a>
                              {key.onDelete !== 'NO ACTION' && (
                                <small>on delete {key.onDelete.toLowerCase()}</small>
                              )}
                            </div>
                          ))}
                      </td>
                    </tr>
                  ),
                )}
              </ListTable>
            </Card>
            {client.isRestricted && (
              <p class="note">
                Definitions, indexes and triggers are shown with the read role on the whole
                database.
              </p>
            )}
            {definitions.map(({ type, name, sql }) => (
              <Card title={name} aside={<Badge>{type}</Badge>}>
                <CodeBlock label={`Definition of ${name}`}>
                  <SqlText sql={sql} />
                </CodeBlock>
              </Card>
            ))}
          </>
        )}
      </Loaded>
    </div>
  )
}
