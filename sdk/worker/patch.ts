/**
 * The request that stores what a process has changed, and what a worker says if it is too much for the service. Operators set
 * these limits, so only the service can tell.
 */
import type { StateOut } from "../../protocol/answers.js";
import { encode, sealed, type Codecs } from "../values/codec.js";
import { cancelChannel, resultChannel } from "../../protocol/names.js";
import { newStates } from "../values/start.js";
import { storedData } from "../../protocol/run.js";
import { ownership, type Commit } from "../interpreter/commit.js";
import { isLasting, isSlctError, SlctError } from "../values/errors.js";
import { bytesOf, describeSize, fullestPart, sizeAdvice, tooMany, warningSize } from "../interpreter/payload.js";
import type { Patch } from "../session/types.js";
import type { Runtime } from "./runtime.js";

/**
 * The service creates at most 1,024 states at once. Only the answer to a callback can have more messages than this: then they
 * create their objects themselves.
 */
const sentMax = 512;

/** Each batch of a stream is the value with which a channel is closed. */
export async function closesOf(published: Commit["published"], codecs: Codecs) {
  const closes = [...published].map(async ([Chan, batch]) => ({ Chan, Value: await encode(codecs, batch) }));
  return { Close: await Promise.all(closes), Own: [...published.keys()] };
}

export async function patchOf(commit: Commit, { ID, Callback }: StateOut, codecs: Codecs): Promise<Patch> {
  const { vars, add, cancel, bound, effects } = commit;
  const { data, journal } = commit.spilled ?? commit;
  const make = effects.flatMap((effect) => (effect.kind === "make" ? [effect.make] : []));
  const close = effects.flatMap((effect) => (effect.kind === "close" ? [effect.close] : []));
  for (const [at, one] of codecs.length > 0 ? close.entries() : [])
    if (one.Value) close[at] = { ...one, Value: await sealed(codecs, one.Value) };
  if (commit.published.size > 0) close.push(...(await closesOf(commit.published, codecs)).Close);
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

export interface PutBack {
  readonly id: string;
  readonly patch: Patch;
  readonly commit: Commit;
}

const advice = `the service takes 4 MiB unless it is configured otherwise: ${sizeAdvice}`;

export function warnOfSize({ id, patch, commit }: PutBack, { warn }: Runtime): void {
  const bytes = bytesOf(patch);
  const step = warningSize(bytes);
  if (step === undefined) return;
  warn(`process ${id} puts back ${describeSize(bytes, commit)}; ${advice}`, `size of ${id} beyond ${step}`);
}

/** A refusal for size, with the part that has caused it. Other errors stay as they are. */
export function explained(error: unknown, { id, patch, commit }: PutBack): unknown {
  if (!isSlctError(error, "too_large", "too_many") || !isLasting(error)) return error;
  const { code, status = 413, details } = error;
  const why =
    code === "too_large"
      ? `${describeSize(bytesOf(patch), commit)}; ${advice}`
      : `${tooMany(fullestPart(commit))}. ${error.message}`;
  return new SlctError(code, `process ${id} cannot be put back: ${why}`, { status, details, cause: error });
}
