import { Button, CodeBlock, Field } from '../ui/controls.tsx'
import { Notice } from '../ui/states.tsx'

interface SignInProps {
  readonly wasRefused: boolean
  /** The principal whose unsaved work this page still holds. */
  readonly unsavedBy: string | undefined
  readonly onToken: (token: string) => void
}

export function SignIn(props: SignInProps) {
  const submit = (event: Event): void => {
    event.preventDefault()
    const data = new FormData(event.currentTarget as HTMLFormElement)
    props.onToken((data.get('token') as string).trim())
  }
  return (
    <main class="entrance">
      <form class="card sign-in" onSubmit={submit}>
        <img src="icon.svg" alt="" width={36} height={36} />
        <div>
          <h1>Sign in to quorumlite</h1>
          <p class="muted">Your token determines what you can view and change.</p>
        </div>
        {props.wasRefused && (
          <Notice tone="danger">This token is invalid, expired or revoked.</Notice>
        )}
        {props.unsavedBy && (
          <Notice tone="neutral">
            To keep your unsaved work, sign in as {props.unsavedBy} without reloading this page.
          </Notice>
        )}
        <Field label="Token">
          <input
            name="token"
            type="password"
            required
            autofocus
            autocomplete="off"
            placeholder="qlt_…"
            // The pattern keeps a cluster secret that was pasted by mistake from being sent.
            pattern="\s*qlt_[\w\-]+\s*"
            title="Enter a token, which starts with qlt_. The cluster secret is not accepted here."
          />
        </Field>
        <Button type="submit" look="primary">
          Sign in
        </Button>
        <details>
          <summary>How do I get a token?</summary>
          <CodeBlock label="Commands for creating a token">
            {"quorumlite principals grant ada admin '*'\nquorumlite tokens create ada --expires 1d"}
          </CodeBlock>
        </details>
      </form>
    </main>
  )
}
