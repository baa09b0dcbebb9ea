/**
 * One change of one thing, from the first look at it to its outcome. parts/change.tsx draws it.
 *
 * All requests of a change have one Request-Id, so the change takes effect once, however often it is confirmed.
 */
import type { ComponentChild } from "preact";
import { randomHex } from "../../sdk/client/http/request.ts";
import type { Call } from "../../sdk/client/http/transport.ts";
import { isSlctError } from "../../sdk/values/errors.ts";
import { readJson } from "./json.ts";
import { requester } from "./session.ts";
import { inOwnWords } from "./wording.ts";

/** What a change would meet, such as its dry run. */
export interface Outlook {
  readonly shown?: ComponentChild;
  /** The facts on which the user decides. If they differ at the confirmation, nothing is sent. */
  readonly facts: string;
  /** Why the change is not possible. */
  readonly refusal?: string;
  /** The thing no longer needs the change, so among several it counts as no failure. */
  readonly isNeedless?: boolean;
  /** Further fields for the body, with which the node checks the facts itself. */
  readonly conditions?: object;
}

export interface Sending {
  /** The values of the fields. A check box has "true" or "false". */
  readonly values: readonly string[];
  /** Give this to each call of the client. */
  readonly requestId: string;
  /** Sends a request with the ID of the change. Unlike the client, it does not round the numbers of users. */
  readonly request: <T>(method: Call["method"], path: string, body?: object, waitMs?: number) => Promise<T>;
}

/** A sentence that says what has happened, or a value that stays on the screen until the user closes it. */
export type Outcome = string | { readonly title: string; readonly text: ComponentChild };

export interface Change<Result = Outcome> {
  /** The outlook by what the page shows. Without it, the user can confirm only after the first `look`. */
  readonly seen?: Outlook;
  /** Reads the outlook. It runs when the dialog opens, after a click on a check box, and before `send`. */
  readonly look?: (values: readonly string[]) => Promise<Outlook>;
  /** Tells the user that the facts have changed. */
  readonly changed?: string;
  readonly send: (sending: Sending) => Promise<Result>;
}

export type Ending<Result> =
  | { readonly is: "done"; readonly result: Result }
  | { readonly is: "needless" | "refused" | "unknown"; readonly problem: string };

const refusedText = "Nothing has changed. The reason is above.";
const changedText = "It has changed since it was shown. Read it, and confirm again.";

export class Attempt<Result = Outcome> {
  outlook: Outlook | undefined;
  /** A response was lost. The node does not compare bodies, so the next request must be the same. */
  isInDoubt = false;
  readonly #change: Change<Result>;
  /** The ID of each request, by its values. Values that the user corrects after a refusal are another request. */
  readonly #requestIds = new Map<string, string>();
  #looks = 0;

  constructor(change: Change<Result>) {
    this.#change = change;
    this.outlook = change.seen ?? (change.look ? undefined : { facts: "" });
  }

  /** Only the latest look counts, because an earlier one may have had other values. */
  async look(values: readonly string[]): Promise<void> {
    const own = ++this.#looks;
    const outlook = await this.#change.look?.(values);
    if (outlook && own === this.#looks) this.outlook = outlook;
  }

  /** @param accepted the outlook that the user has confirmed */
  async make(values: readonly string[], accepted = this.outlook): Promise<Ending<Result>> {
    // The lost request may itself have changed the facts, so only the node can tell its outcome.
    const objection = this.isInDoubt ? undefined : await this.#objection(values, accepted);
    if (objection) return objection;
    try {
      const result = await this.#change.send(this.#sending(values));
      this.isInDoubt = false;
      return { is: "done", result };
    } catch (error) {
      this.isInDoubt = isSlctError(error) && mayHaveEffect(error);
      if (this.isInDoubt) return { is: "unknown", problem: doubtText(error as Error) };
      const isOutdated = isSlctError(error, "plan_changed", "not_failed", "ended");
      const reason = isOutdated ? await this.#objection(values, accepted) : undefined;
      return reason ?? { is: "refused", problem: inOwnWords((error as Error).message) };
    }
  }

  async #objection(values: readonly string[], accepted: Outlook | undefined): Promise<Ending<never> | undefined> {
    try {
      await this.look(values);
    } catch (error) {
      return { is: "refused", problem: `Nothing has changed. ${(error as Error).message}` };
    }
    const { facts, refusal, isNeedless } = this.outlook ?? {};
    if (refusal !== undefined) return { is: isNeedless ? "needless" : "refused", problem: refusedText };
    return facts === accepted?.facts ? undefined : { is: "refused", problem: this.#change.changed ?? changedText };
  }

  #sending(values: readonly string[]): Sending {
    const requestId = this.#requestIds.get(JSON.stringify(values)) ?? randomHex(16);
    this.#requestIds.set(JSON.stringify(values), requestId);
    const conditions = this.outlook?.conditions;
    async function request<T>(method: Call["method"], path: string, given?: object, waitMs?: number): Promise<T> {
      const body = given && { ...given, ...conditions };
      const { text } = await requester.send(method, path, { requestId }, { body, waitMs });
      return readJson<T>(text || "null");
    }
    return { values, requestId, request };
  }
}

/** A call that the SDK ends by itself, such as one without a reply, has no status either. */
function mayHaveEffect({ status, code }: { readonly status?: number | undefined; readonly code: string }): boolean {
  if (status !== undefined) return status >= 500 || status === 408;
  return ["unreachable", "timeout", "bad_answer", "not_ready"].includes(code);
}

function doubtText({ message }: Error): string {
  const cause = message.replace(/\.?$/, ".");
  return `The outcome is unknown: ${cause} The change may have been made. Confirm again to find out. It takes effect only once.`;
}
