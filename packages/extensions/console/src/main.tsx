import { render } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { Gateway } from './api/gateway.ts'
import { forgetQueries } from './runs/history.ts'
import { SignIn } from './pages/sign-in.tsx'
import { GRANTS_EVERY_MS, SessionContext } from './session.ts'
import { Shell } from './shell.tsx'
import { applyTheme, currentTheme } from './theme.ts'
import { Button } from './ui/controls.tsx'
import { Overlays, showDialog } from './ui/dialogs.tsx'
import { ignoreRepeats } from './ui/ignore-repeats.ts'
import { ErrorNotice, Loading } from './ui/states.tsx'
import { useResource } from './ui/use-resource.ts'
import { UserWork } from './user-work.ts'

/**
 * The key of the token in `sessionStorage`, where it outlasts a reload but no other tab can read
 * it.
 */
const TOKEN_KEY = 'quorumlite.token'

/** The work of the latest principal. It is dropped when another principal signs in. */
let work = UserWork.stored()

function resumeWork(principal: string): UserWork {
  if (work?.principal !== principal) work = new UserWork(principal)
  work.resume()
  return work
}

/**
 * Returns the token of this tab, taking it from a link with `#token=` if there is one. A browser
 * does not send the fragment to the server. It is removed from the address, so that a copied
 * address contains no token.
 */
function takeTokenOfLink(): string | null {
  const token = /^#token=([\w-]+)$/.exec(location.hash)?.[1]
  if (token) {
    sessionStorage.clear()
    sessionStorage.setItem(TOKEN_KEY, token)
    history.replaceState(null, '', '#/')
  }
  return sessionStorage.getItem(TOKEN_KEY)
}

function Console() {
  const [token, setToken] = useState(takeTokenOfLink)
  const [wasRefused, setRefused] = useState(false)
  useEffect(() => addEventListener('hashchange', () => setToken(takeTokenOfLink())), [])
  const signIn = (given: string): void => {
    sessionStorage.setItem(TOKEN_KEY, given)
    setToken(given)
  }
  const signOut = (isRefused: boolean): void => {
    // A request with an earlier token may be refused after the user has signed in again.
    if (sessionStorage.getItem(TOKEN_KEY) !== token) return
    sessionStorage.clear()
    if (isRefused) work?.suspend()
    else {
      forgetQueries()
      work = undefined
    }
    showDialog(undefined)
    setRefused(isRefused)
    setToken(null)
  }
  return (
    <>
      {token ? (
        <SignedIn key={token} token={token} signOut={signOut} />
      ) : (
        <SignIn
          wasRefused={wasRefused}
          unsavedBy={work?.hasEdits || work?.draft ? work.principal : undefined}
          onToken={signIn}
        />
      )}
      <Overlays />
    </>
  )
}

function SignedIn({ token, signOut }: { token: string; signOut: (isRefused: boolean) => void }) {
  const gateway = useMemo(
    () => new Gateway(new URL('..', location.href), token, () => signOut(true)),
    [],
  )
  const me = useResource((signal) => gateway.get('me', signal), [], GRANTS_EVERY_MS)
  const [chosen, chooseCluster] = useState<string>()
  const fleet = me.data?.fleet
  const cluster = fleet?.clusters.find((name) => name === chosen) ?? fleet?.cluster
  gateway.cluster = cluster
  const resumed = useMemo(() => me.data && resumeWork(me.data.name), [me.data?.name])
  const session = useMemo(
    () => me.data && { gateway, work: resumed!, me: me.data, cluster, chooseCluster },
    [me.data, cluster],
  )
  if (session) {
    return (
      <SessionContext.Provider value={session}>
        <Shell signOut={() => signOut(false)} />
      </SessionContext.Provider>
    )
  }
  return (
    <main class="entrance">
      {me.error ? (
        <div class="stack">
          <ErrorNotice error={me.error} retry={me.reload} />
          <Button onClick={() => signOut(false)}>Use another token</Button>
        </div>
      ) : (
        <Loading />
      )}
    </main>
  )
}

applyTheme(currentTheme())
ignoreRepeats()
addEventListener('beforeunload', (event) => {
  if (work?.hasEdits || work?.isWriting) event.preventDefault()
})
render(<Console />, document.body.appendChild(document.createElement('div')))
