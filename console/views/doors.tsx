/** What comes before the overview: the sign-in, and a cluster without states. */
import { useEffect, useState } from "preact/hooks";
import type { SignInOut } from "../../protocol/http/sign-in.ts";
import { person, signIn, signInProblem, token } from "../data/session.ts";
import { goToIssuer } from "../data/sign-in.ts";
import { Command } from "../parts/code.tsx";
import { Head } from "../parts/page.tsx";

/** @param refusal what the node or the issuer has said to the last request */
export function SignIn({ refusal }: { refusal: Error }) {
  const [typed, setTyped] = useState("");
  const [how, setHow] = useState<SignInOut>();
  const [problem, setProblem] = useState(signInProblem);
  // This request has no token, because it must also work when the sign-in has ended.
  useEffect(() => {
    async function read() {
      const response = await fetch("/sign-in");
      if (!response.ok) return;
      const next = (await response.json()) as SignInOut;
      // The content security policy of this page names the earlier issuer.
      if (how !== undefined && how.Issuer !== next.Issuer) location.reload();
      else setHow(next);
    }
    read().catch(() => undefined);
  }, [refusal]);
  function submit(event: Event) {
    event.preventDefault();
    signIn(typed.trim());
  }
  const issuer = how?.Issuer ? new URL(how.Issuer).host : undefined;
  const leave = () => how && void goToIssuer(how).catch((error: Error) => setProblem(error.message));
  const alert = problem ?? (person ? refusal.message : token && "The cluster does not know this token.");
  const text = issuer
    ? "Use your account, or a token. Either stays in this tab."
    : "This cluster needs a token. It stays in this tab.";
  return (
    <main class="door">
      <form class="stack" onSubmit={submit}>
        <Head title="Sign in to slct" text={text} />
        {alert && <p role="alert">{alert}</p>}
        {issuer && (
          <button type="button" class="main" onClick={leave}>
            Continue with {issuer}
          </button>
        )}
        {person && (
          <button type="button" onClick={() => signIn("")}>
            Sign out
          </button>
        )}
        <label>
          Token{" "}
          <input type="password" required pattern="[ -~]+" onInput={(event) => setTyped(event.currentTarget.value)} />
        </label>
        <button class={issuer ? "" : "main"}>Sign in</button>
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
