/** What a person can do to states and channels. The actions on runs: run/actions.tsx. */
import { channelPath } from "../../protocol/paths.js";
import type { ResultOut, StateOut } from "../../protocol/responses.js";
import { cancelChannel } from "../../protocol/frozen/names.js";
import { isInboxOf, isPromiseOf, ownerOf } from "../../protocol/names.js";
import { readJson } from "../data/json.js";
import { client, post } from "../data/session.js";
import type { Action } from "./buttons.js";
import { question, toast } from "./dialog.js";

/** The callers of an open run would wait for ever if it were deleted. */
const isOpenRun = ({ ID, Selects }: StateOut) =>
  Selects.some(({ Cases, Result }) => !Result && Cases[0]?.Chan === cancelChannel(ID));

export const resume: Action<{ ID: string; Status: string }> = {
  effect: "Work goes on.",
  fits: ({ Status }) => Status === "paused",
  run: ({ ID }) => client.resumeState(ID),
};

export const stateActions: Record<string, Action<StateOut>> = {
  Resume: resume,
  Pause: {
    effect: "Work stops until you resume it. Values still arrive.",
    fits: ({ Status }) => ["waiting", "pending", "running"].includes(Status),
    run: ({ ID }) => client.pauseState(ID, "in the console"),
  },
  Delete: {
    effect: "Data, history and places in line are lost. No code runs.",
    asks: true,
    fits: (state) => !isOpenRun(state),
    run: ({ ID }) => client.deleteState(ID, { force: true }),
  },
};

const fields = { "Value, as JSON": "true" };

export function askToSend(chan: string): void {
  async function run(text: string) {
    const value = readJson(text);
    // The SDK wraps the values of inboxes and promises. A promise gets its value by a close.
    const owner = ownerOf(chan) ?? "";
    const Data = isInboxOf(owner, chan) ? { value } : value;
    if (isPromiseOf(owner, chan)) await post(`${channelPath(chan)}/close`, { Value: { value } });
    else if (!(await post<ResultOut>(`${channelPath(chan)}/send`, { Data }, 0)).Ok) throw new Error("It is closed.");
    toast.set(`Sent to ${chan}.`);
  }
  question.set({ title: `Send to ${chan}`, text: "One receiver gets this value and goes on.", fields, run });
}

export function askToReceive(chan: string): void {
  async function run() {
    const { Data = null, Ok } = await post<ResultOut>(`${channelPath(chan)}/recv`, {}, 0);
    question.set({ title: Ok ? "Received" : "It is closed", text: <pre>{JSON.stringify(Data, null, 2)}</pre> });
  }
  question.set({ title: `Receive from ${chan}`, text: "You take the next value. No other receiver gets it.", run });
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
