/**
 * The request that stores what a process has changed.
 */
import type { StateOut } from "../../protocol/answers.js";
import { encode, type Codecs } from "../values/codec.js";
import { cancelChannel, resultChannel } from "../../protocol/names.js";
import { newStates } from "../values/start.js";
import { storedData } from "../../protocol/run.js";
import type { Commit } from "../interpreter/commit.js";
import { ownership } from "../interpreter/ownership.js";
import type { Patch } from "./holder.js";

/** The service creates at most 1,024 states at once. If there are more messages, they create their objects themselves. */
const sentMax = 512;

/** Each batch of a stream is the value with which a channel is closed. */
export function batchesOf(published: Commit["published"], codecs: Codecs) {
  return Promise.all([...published].map(async ([Chan, batch]) => ({ Chan, Value: await encode(codecs, batch) })));
}

export async function patchOf(commit: Commit, { ID, Callback }: StateOut, codecs: Codecs): Promise<Patch> {
  const { data, journal, vars, add, cancel, bound, effects } = commit;
  const make = effects.flatMap((effect) => (effect.kind === "make" ? [effect.make] : []));
  const close = effects.flatMap((effect) => (effect.kind === "close" ? [effect.close] : []));
  if (commit.published.size > 0) close.push(...(await batchesOf(commit.published, codecs)));
  if ("result" in data) close.push({ Chan: resultChannel(ID), Value: await encode(codecs, data.result) });
  close.push(...bound.map((id) => ({ Chan: cancelChannel(id), Value: "who called it has ended" })));
  const spawns = effects.flatMap((effect) => (effect.kind === "spawn" ? [effect.spawn] : []));
  const sent = spawns.length > sentMax ? { to: undefined } : {};
  const spawn = (await Promise.all(spawns.map((one) => newStates({ ...one, ...sent }, codecs, Callback)))).flat();
  const entries = await Promise.all(journal?.add.map((entry) => encode(codecs, entry)) ?? []);
  const ended =
    "result" in data || commit.begun.length === 0 ? {} : { ended: [...(data.ended ?? []), ...commit.begun] };
  return {
    Data: await encode(codecs, "result" in data ? data : storedData({ ...data, ...ended })),
    ...("failed" in data && { Failed: true }),
    ...(journal && { Journal: { Keep: journal.keep, Add: entries } }),
    ...(vars && { Vars: vars }),
    ...(add.length > 0 && { Add: add }),
    ...(cancel.length > 0 && { Cancel: cancel }),
    ...(make.length > 0 && { Make: make }),
    ...(close.length > 0 && { Close: close }),
    ...(spawn.length > 0 && { Spawn: spawn }),
    ...ownership(ID, commit),
  };
}
