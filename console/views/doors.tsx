/** What comes before the overview: the sign-in, and a cluster without states. */
import { useState } from "preact/hooks";
import { signIn, token } from "../data/session.js";
import { Command } from "../parts/code.js";
import { Head } from "../parts/page.js";

export function SignIn() {
  const [typed, setTyped] = useState("");
  function submit(event: Event) {
    event.preventDefault();
    signIn(typed.trim());
  }
  return (
    <main class="door">
      <form class="stack" onSubmit={submit}>
        <Head title="Sign in to slct" text="This cluster needs a token. It stays in this tab." />
        <label>
          Token{" "}
          <input type="password" required pattern="[ -~]+" onInput={(event) => setTyped(event.currentTarget.value)} />
        </label>
        {token && <p role="alert">The cluster does not know this token.</p>}
        <button class="main">Sign in</button>
        <small>
          Make one: <code>slct token new NAME --read '*'</code>
        </small>
      </form>
    </main>
  );
}

const hello = { Selects: [{ ID: "1", Cases: [{ Op: "recv", Chan: "words" }] }] };

export const FirstSteps = () => (
  <>
    <Command title="Create a state that waits for a word" method="PUT" path="/state/hello" body={hello} />
    <Command title="Send it the word" method="POST" path="/channel/words/send" body={{ Data: "hi" }} />
    <Command title="Pick it up, with the word in it" method="GET" path="/state/poll?prefix=hello" />
  </>
);
