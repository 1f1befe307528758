/** The page's entry point. Shows the view if this tab has a token, and otherwise a form to enter the token. */
import { render } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { Shell } from './shell.tsx';
import { onToken, setToken, initToken, token, tokenIn } from './token.ts';

function App() {
  const [{ current, wasRefused }, setState] = useState({ current: token(), wasRefused: false });
  useLayoutEffect(() => onToken(() => setState({ current: token(), wasRefused: token() === undefined })), []);
  return current === undefined ? <SignIn wasRefused={wasRefused} /> : <Shell key={current} />;
}

function SignIn({ wasRefused }: { readonly wasRefused: boolean }) {
  const [text, setText] = useState('');
  const submit = (event: Event): void => {
    event.preventDefault();
    // The token is sent in an HTTP header, so it must be printable ASCII.
    setToken(/^[!-~]+$/.test(tokenIn(text)) ? tokenIn(text) : undefined);
  };

  return (
    <main class="sign-in">
      <form class="card" onSubmit={submit}>
        <h1 class="brand">
          <img src="icon.svg" alt="" width="24" height="24" />
          Ichor
        </h1>
        <p class="dim">Open the link that Ichor printed when it started, or paste its token.</p>
        {wasRefused && (
          <p class="failure" role="alert">
            That token is not valid. Each start of Ichor prints a new one.
          </p>
        )}
        <input
          type="password"
          aria-label="Token"
          placeholder="Token"
          autocomplete="off"
          required
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
        <button type="submit">Open the view</button>
      </form>
    </main>
  );
}

initToken();
render(<App />, document.body);
