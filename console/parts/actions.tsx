/** What a person can do to states and channels. The actions on runs: run/actions.tsx. */
import { channelPath, statePath } from "../../protocol/http/paths.ts";
import type { ResultOut, StateOut } from "../../protocol/http/responses.ts";
import { cancelChannel } from "../../protocol/frozen/names.ts";
import { isInboxOf, isPromiseOf, ownerOf } from "../../protocol/names.ts";
import { ignoring, isSlctError } from "../../sdk/values/errors.ts";
import type { Outlook, Sending } from "../data/change.ts";
import { valueOf } from "../data/json.ts";
import { readOnce } from "../data/session.ts";
import type { Action } from "./buttons.tsx";
import { askToChange } from "./change.tsx";
import { count } from "./time.tsx";

/** The callers of an open run would wait for ever if it were deleted. */
const isOpenRun = ({ ID, Selects }: StateOut) =>
  Selects.some(({ Cases, Result }) => !Result && Cases[0]?.Chan === cancelChannel(ID));

interface StateAction extends Omit<Action<StateOut>, "changeOf"> {
  /** The state is this afterwards. */
  readonly done: string;
  readonly send: (path: string, request: Sending["request"]) => Promise<unknown>;
}

function stateAction({ done, send, ...action }: StateAction): Action<StateOut> {
  function outlookOf(id: string, state: StateOut | undefined): Outlook {
    if (state && action.fits(state)) return { facts: String(state.CreatedAt) };
    const refusal = `${id} ${state ? `is now ${state.Status}` : "was deleted"}.`;
    return { facts: "", refusal, isNeedless: state === undefined || !action.asks };
  }
  const changeOf: Action<StateOut>["changeOf"] = ({ ID, ...shown }) => ({
    seen: outlookOf(ID, { ID, ...shown }),
    look: async () =>
      outlookOf(ID, await readOnce<StateOut>(statePath(ID), { data: false }).catch(ignoring("not_found"))),
    changed: `Another state now has the ID ${ID}. Confirm again to change that one.`,
    send: ({ request }) => send(statePath(ID), request).then(() => ({ outcome: `${ID} is ${done}.`, isChanged: true })),
  });
  return { ...action, changeOf };
}

export const stateActions: Record<string, Action<StateOut>> = {
  Resume: stateAction({
    effect: "Work goes on.",
    done: "resumed",
    fits: ({ Status }) => Status === "paused",
    send: (path, request) => request("PUT", `${path}/resume`),
  }),
  Pause: stateAction({
    effect: "Work stops until you resume it. Values still arrive.",
    done: "paused",
    fits: ({ Status }) => ["waiting", "pending", "running"].includes(Status),
    send: (path, request) => request("PUT", `${path}/pause`, { Reason: "in the console" }),
  }),
  Delete: stateAction({
    effect: "Data, history and places in line are lost. No code runs.",
    done: "deleted",
    asks: true,
    fits: (state) => !isOpenRun(state),
    send: (path, request) => request("DELETE", `${path}?force=true`),
  }),
};

const fields = { "Value, as JSON": "true" };

/** The node has one message for all selects that cannot fire. */
const unlessReady = (reason: string) => (error: unknown) => {
  throw isSlctError(error, "not_ready") ? new Error(reason) : error;
};

export function askToSend(chan: string): void {
  async function send({ values: [text = ""], request }: Sending) {
    const value = valueOf(text) ?? null;
    // The SDK wraps the values of inboxes and promises. A promise gets its value by a close.
    const owner = ownerOf(chan) ?? "";
    if (isPromiseOf(owner, chan)) {
      await request("POST", `${channelPath(chan)}/close`, { Value: { value } });
      return `The promise of ${owner} has its value.`;
    }
    const Data = isInboxOf(owner, chan) ? { value } : value;
    const { Ok } = await request<ResultOut>("POST", `${channelPath(chan)}/send`, { Data }).catch(
      unlessReady(`Nothing was sent: no receiver waits at ${chan}, and it has no free place.`),
    );
    if (!Ok) throw new Error(`Nothing was sent: ${chan} is closed.`);
    return `Sent to ${chan}.`;
  }
  askToChange({ title: `Send to ${chan}`, text: "One receiver gets this value and goes on.", fields, send });
}

export function askToReceive(chan: string): void {
  async function send({ request }: Sending) {
    const { Data = null, Ok } = await request<ResultOut>("POST", `${channelPath(chan)}/recv`, {}).catch(
      unlessReady(`Nothing was received: ${chan} has no value, and no sender waits.`),
    );
    return { title: Ok ? "Received" : "It is closed", text: <pre>{JSON.stringify(Data, null, 2)}</pre> };
  }
  askToChange({ title: `Receive from ${chan}`, text: "You take the next value. No other receiver gets it.", send });
}

export function askToClose(chan: string): void {
  async function send({ values: [text = ""], request }: Sending) {
    await request("POST", `${channelPath(chan)}/close`, { Value: valueOf(text) ?? null });
    return `${chan} is closed.`;
  }
  askToChange({
    title: `Close ${chan}`,
    text: "Senders fail from now on. All receivers get this value.",
    fields,
    send,
  });
}

export function askToMake(): void {
  async function send({ values: [name = "", places = ""], request }: Sending) {
    if (name.trim() === "") throw new Error("Give the channel a name.");
    if (!/^\d+$/.test(places.trim())) throw new Error("Places must be a whole number, such as 10.");
    await request("PUT", channelPath(name.trim()), { Buffer: Number(places) });
    return `${name.trim()} has ${count(Number(places), "place")}.`;
  }
  const text = "A sender goes on at once while a place is free.";
  askToChange({ title: "Make a channel", text, fields: { Name: "", Places: "10" }, send });
}
