import { Copy, KeyRound, Minus, Plus, Trash2, UserPlus, X } from 'lucide'
import { useState } from 'preact/hooks'
import type { Grant, Principal, Token } from '../api/types.ts'
import { useSession } from '../session.ts'
import { Badge, Button, Card, Field, Icon, ListTable, PageHeader } from '../ui/controls.tsx'
import { Dialog, showDialog } from '../ui/dialogs.tsx'
import { formatAgo, formatTime } from '../ui/format.ts'
import { useSearch } from '../ui/search.tsx'
import { Loaded } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'
import { type Change, labelOf, OwnAccessNotice, scopeOf, showResult } from './effective-access.tsx'
import { GrantDialog } from './grant-dialog.tsx'
import { REVOCATION_EFFECT, RevokeDialog } from './revoke-dialog.tsx'

export function AccessPage() {
  const { gateway, me } = useSession()
  const principals = useResource((signal) => gateway.get('principals', signal), [], 10_000)
  const tokens = useResource((signal) => gateway.get('tokens', signal), [], 10_000)
  const names = useSearch('Find a principal', principals.data?.principals ?? [], ({ name }) => name)
  const ids = useSearch(
    'Find a token',
    tokens.data?.tokens ?? [],
    (it) => `${it.id} ${it.principal}`,
  )
  const reload = (): void => [principals, tokens].forEach((each) => each.reload())
  const change = { gateway, reload, self: me.name }
  return (
    <div class="page">
      <PageHeader
        title="Access"
        about="Manage principals (users and services), their database roles, and their tokens."
      >
        <Button
          look="primary"
          icon={UserPlus}
          onClick={() => showDialog(<GrantDialog {...change} />)}
        >
          New principal
        </Button>
      </PageHeader>
      <Card title="Principals" aside={names.input}>
        <Loaded from={principals}>
          {() => (
            <ListTable label="Principals" headings={['Name', 'Roles', 'Audit', '']}>
              {names.matches.map((principal) => (
                <PrincipalRow key={principal.name} principal={principal} change={change} />
              ))}
            </ListTable>
          )}
        </Loaded>
        {names.note}
      </Card>
      <Card title="Tokens" aside={ids.input}>
        <Loaded from={tokens}>
          {() => (
            <ListTable
              label="Tokens"
              headings={['ID', 'Principal', 'Created', 'Expires', 'Last used', '']}
            >
              {ids.matches.map((token) => (
                <TokenRow key={token.id} token={token} change={change} />
              ))}
            </ListTable>
          )}
        </Loaded>
        {ids.note}
      </Card>
    </div>
  )
}

function askToDelete(
  change: Change,
  ask: {
    principal: string
    title: string
    action: string
    effect: string
    path: string[]
    /** Set if the principal's remaining access is shown afterwards. */
    done?: string
  },
): void {
  const remove = async (): Promise<void> => {
    await change.gateway.send('DELETE', ask.path)
    if (ask.done) showResult(change, ask.principal, ask.done)
    else change.reload()
  }
  showDialog(
    <Dialog title={ask.title} action={ask.action} danger onSubmit={remove}>
      <p>{ask.effect}</p>
      {ask.principal === change.self && <OwnAccessNotice />}
    </Dialog>,
  )
}

function PrincipalRow({ principal, change }: { principal: Principal; change: Change }) {
  const { name, grants, tableGrants = [], revocations = [], audit = false } = principal
  const revoke = ({ role, database }: Grant): void =>
    askToDelete(change, {
      principal: name,
      title: `Revoke the ${role} role on ${scopeOf(database)} from ${name}?`,
      action: 'Revoke role',
      effect: tableGrants.some((it) => it.database === database)
        ? `Its roles on the tables of ${database} will be revoked too. ${REVOCATION_EFFECT}`
        : REVOCATION_EFFECT,
      path: ['principals', name, 'grants', database],
      done: `Revoked the ${role} role on ${scopeOf(database)} from ${name}.`,
    })
  const toggleAudit = (): void =>
    showDialog(
      <Dialog
        title={`Turn ${audit ? 'off' : 'on'} statement auditing for ${name}?`}
        action={audit ? 'Turn off' : 'Turn on'}
        onSubmit={async () => {
          await change.gateway.send('PUT', ['principals', name, 'audit'], { audit: !audit })
          change.reload()
        }}
      >
        <p>While it is on, each of the principal's statements produces an audit event.</p>
      </Dialog>,
    )
  const remove = (): void =>
    askToDelete(change, {
      principal: name,
      title: `Remove ${name}?`,
      action: 'Remove principal',
      effect: "All of the principal's tokens will stop working immediately. This cannot be undone.",
      path: ['principals', name],
    })
  return (
    <tr>
      <th scope="row">
        {name} {name === change.self && <Badge tone="accent">you</Badge>}
      </th>
      <td class="wide">
        <div class="chips">
          {grants.map((grant) => (
            <span class="chip">
              <b>{grant.role}</b> {scopeOf(grant.database)}
              <button
                type="button"
                aria-label={`Revoke the role on ${scopeOf(grant.database)} from ${name}`}
                onClick={() => revoke(grant)}
              >
                <Icon of={X} size={12} />
              </button>
            </span>
          ))}
          {tableGrants.map((grant) => (
            <span class="chip" title={grant.columns.join(', ')}>
              <b>{grant.role}</b> {grant.database}.{grant.table}
              {!grant.wholeTable && ` (${grant.columns.join(', ')})`}
              <button
                type="button"
                aria-label={`Revoke the roles on ${grant.database}.${grant.table} from ${name}`}
                onClick={() =>
                  showDialog(<RevokeDialog principal={name} grant={grant} {...change} />)
                }
              >
                <Icon of={X} size={12} />
              </button>
            </span>
          ))}
          {revocations.map((it) => (
            <span class="chip revoked">
              <b>{labelOf(it)}</b> {it.database}.{it.table}
              {it.columns && ` (${it.columns.join(', ')})`}
            </span>
          ))}
          <Button
            look="quiet"
            icon={Plus}
            label={`Grant a role to ${name}`}
            onClick={() => showDialog(<GrantDialog principal={principal} {...change} />)}
          />
          <Button
            look="quiet"
            icon={Minus}
            label={`Revoke a table or columns from ${name}`}
            onClick={() => showDialog(<RevokeDialog principal={name} {...change} />)}
          />
        </div>
      </td>
      <td>
        <Button
          look="quiet"
          label={`Statement auditing for ${name}: ${audit ? 'On' : 'Off'}`}
          onClick={toggleAudit}
        >
          {audit ? 'On' : 'Off'}
        </Button>
      </td>
      <td class="row-actions">
        <Button
          icon={KeyRound}
          label={`New token for ${name}`}
          onClick={() => showDialog(<TokenDialog principal={name} {...change} />)}
        >
          New token
        </Button>
        <Button look="quiet" icon={Trash2} label={`Remove ${name}`} onClick={remove} />
      </td>
    </tr>
  )
}

function TokenRow({ token, change }: { token: Token; change: Change }) {
  const { id, principal, createdAt, expiresAt, lastUse } = token
  const revoke = (): void =>
    askToDelete(change, {
      principal,
      title: `Revoke this token for ${principal}?`,
      action: 'Revoke token',
      effect: `Token ${id} will stop working immediately, including for operations in progress. This cannot be undone.`,
      path: ['tokens', id],
    })
  const isExpired = expiresAt !== null && Date.parse(expiresAt) <= Date.now()
  return (
    <tr>
      <th scope="row" class="mono">
        {id}
      </th>
      <td>{principal}</td>
      <td class="muted">{formatTime(createdAt)}</td>
      <td class="muted">
        {isExpired ? (
          <Badge tone="danger">expired</Badge>
        ) : expiresAt ? (
          formatTime(expiresAt)
        ) : (
          'never'
        )}
      </td>
      <td class="muted">
        {lastUse ? `${formatAgo(lastUse.at)}, from ${lastUse.address}` : 'never'}
      </td>
      <td class="row-actions">
        <Button look="quiet" icon={Trash2} label={`Revoke token ${id}`} onClick={revoke} />
      </td>
    </tr>
  )
}

function TokenDialog({ gateway, reload, principal }: Change & { principal: string }) {
  return (
    <Dialog
      title={`New token for ${principal}`}
      action="Create token"
      onSubmit={async (field) => {
        const days = Number(field('days'))
        const expiresAt = days > 0 ? new Date(Date.now() + days * 86_400_000) : undefined
        const { token } = await gateway.send<{ token: string }>('POST', ['tokens'], {
          principal,
          expiresAt,
        })
        reload()
        showDialog(<CreatedToken principal={principal} token={token} />)
      }}
    >
      <Field label="Expires">
        <select name="days">
          <option value={90}>in 90 days</option>
          <option value={30}>in 30 days</option>
          <option value={1}>in 1 day</option>
          <option value={365}>in 1 year</option>
          <option value={0}>never</option>
        </select>
      </Field>
    </Dialog>
  )
}

function CreatedToken({ principal, token }: { principal: string; token: string }) {
  const [isCopied, setCopied] = useState(false)
  return (
    <Dialog title={`Token created for ${principal}`} wide>
      <p>Save this token now. You will not be able to see it again.</p>
      <div class="actions">
        <input
          class="mono"
          readOnly
          aria-label="Token"
          value={token}
          onFocus={({ currentTarget }) => currentTarget.select()}
        />
        {/* Pages without TLS have no clipboard, except on loopback. */}
        {isSecureContext && (
          <Button
            icon={Copy}
            onClick={() => navigator.clipboard.writeText(token).then(() => setCopied(true))}
          >
            {isCopied ? 'Copied' : 'Copy'}
          </Button>
        )}
      </div>
    </Dialog>
  )
}
