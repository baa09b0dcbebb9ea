/** What a person can do to processes and channels. A token gets no button for which it has no right. */
import type { ResultOut, StateOut } from "../../protocol/answers.js";
import { cancelChannel, isInboxOf, isPromiseOf, ownerOf } from "../../protocol/names.js";
import { gaveUp, isProcessData } from "../../protocol/run.js";
import { readJson } from "../data/json.js";
import { channelPath, client, mayWrite, post } from "../data/session.js";
import { question, report, toast } from "./dialog.js";
import { Button } from "./page.js";
import { count } from "./time.js";

/** Lists have no data. There only the ID tells a process of the SDK. */
const mayBeProcess = ({ ID, Data }: StateOut) => (Data === undefined ? ID.includes("/") : isProcessData(Data));
const isCancellable = ({ ID, Selects }: StateOut) =>
  Selects.some(({ Cases, Result }) => !Result && Cases[0]?.Chan === cancelChannel(ID));

type Action = { effect: string; asks?: true; fits(state: StateOut): boolean; run(state: StateOut): Promise<unknown> };

const actions: Record<string, Action> = {
  Retry: {
    effect: "Work goes on where it failed.",
    fits: (state) => gaveUp(state.PausedReason) || (state.Status === "failed" && mayBeProcess(state)),
    run: ({ ID, Status }) => (Status === "paused" ? client.resumeState(ID) : client.retry(ID)),
  },
  Resume: {
    effect: "Work goes on.",
    fits: (state) => state.Status === "paused" && !gaveUp(state.PausedReason),
    run: ({ ID }) => client.resumeState(ID),
  },
  Pause: {
    effect: "Work stops until you resume it. Values still arrive.",
    fits: ({ Status }) => ["waiting", "pending", "running"].includes(Status),
    run: ({ ID }) => client.pauseState(ID, "in the console"),
  },
  Cancel: {
    effect: "The code is told to stop, and can undo its work.",
    asks: true,
    fits: isCancellable,
    run: ({ ID }) => client.cancel(ID, "in the console"),
  },
  Delete: {
    effect: "Data, history and places in line are lost. No code runs.",
    asks: true,
    fits: (state) => !isCancellable(state),
    run: ({ ID }) => client.deleteState(ID, { force: true }),
  },
};

/** With `onEach` the buttons are for marked rows: they say how many they change, and always ask. */
export function Actions({ states, onEach }: { states: StateOut[]; onEach?: (state: StateOut) => void }) {
  return Object.entries(actions).map(([verb, action]) => {
    const left = states.filter((state) => mayWrite(state.ID) && action.fits(state));
    const title = `${verb} ${onEach ? count(left.length, "process", "processes") : left[0]?.ID}`;
    async function run() {
      for (; left[0]; left.shift()) {
        // Among many, a parent may have retried or cancelled its child already.
        if ((await action.run(left[0])) === false && !onEach)
          throw new Error(`${verb} has no effect on ${left[0].ID}.`);
        onEach?.(left[0]);
      }
    }
    if (left.length === 0) return null;
    if (!onEach && !action.asks) return <Button text={verb} run={() => report(run(), action.effect)} />;
    return <Button text={`${onEach ? title : verb}…`} run={() => question.set({ title, text: action.effect, run })} />;
  });
}

const fields = { "Value, as JSON": "true" };

export function askToSend(chan: string): void {
  async function run(text: string) {
    const value = readJson(text);
    // The SDK wraps the values of inboxes and promises. A promise gets its value by a close.
    const owner = ownerOf(chan) ?? "";
    const Data = isInboxOf(owner, chan) ? { value } : value;
    if (isPromiseOf(owner, chan)) await post(`${channelPath(chan)}/close`, { Value: { value } });
    else if (!(await post<ResultOut>(`${channelPath(chan)}/send`, { Data })).Ok) throw new Error("It is closed.");
    toast.set(`Sent to ${chan}.`);
  }
  question.set({ title: `Send to ${chan}`, text: "One receiver gets this value and goes on.", fields, run });
}

export function askToReceive(chan: string): void {
  async function run() {
    const { Data = null, Ok } = await post<ResultOut>(`${channelPath(chan)}/recv`, {});
    question.set({ title: Ok ? "Received" : "It is closed", text: <pre>{JSON.stringify(Data, null, 2)}</pre> });
  }
  question.set({ title: `Receive from ${chan}`, text: "You take the next value. No process gets it.", run });
}

export function askToClose(chan: string): void {
  const run = (text: string) => post(`${channelPath(chan)}/close`, { Value: readJson(text) });
  question.set({
    title: `Close ${chan}`,
    text: "Senders fail from now on. All receivers get this value.",
    fields,
    run,
  });
}

export function askToMake(): void {
  const run = (name: string, places: string) => client.makeChannel(name.trim(), Number(places));
  const text = "A sender goes on at once while a place is free.";
  question.set({ title: "Make a channel", text, fields: { Name: "", Places: "10" }, run });
}
