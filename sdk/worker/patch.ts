/**
 * The request that stores what a process has changed, and what a worker says if it is too much for the service. Operators set
 * these limits, so only the service can tell.
 */
import type { StateOut } from "../../protocol/answers.js";
import { encode, sealed, type Codecs } from "../values/codec.js";
import { writeRun } from "../../protocol/format.js";
import { cancelChannel, resultChannel } from "../../protocol/names.js";
import { newStates } from "../values/start.js";
import { ownership, type Commit } from "../interpreter/commit.js";
import { isLasting, isSlctError, SlctError } from "../values/errors.js";
import { bytesOf, describeExcess, describeSize, fullestPart, isAboutValues } from "../interpreter/payload.js";
import { sizeAdvice, sizeText, tooMany, warningSize } from "../interpreter/payload.js";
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
    Data: await encode(codecs, "result" in data ? data : writeRun({ ...data, ...ended })),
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

/** A refusal for size, with the part that has caused it and whose limit it is. Other errors stay as they are. */
export function explained(error: unknown, { patch, commit }: PutBack): unknown {
  if (!isLasting(error) || (error.status !== 413 && error.code !== "too_many")) return error;
  const more = { status: error.status ?? 413, details: error.details, cause: error };
  if (error.code === "too_many") {
    const why = isAboutValues(error) ? tooMany(fullestPart(commit)) : "the service refuses a commit of the run";
    return new SlctError("too_many", `${why}. ${error.message}`, more);
  }
  return new SlctError("too_large", `${describeExcess(bytesOf(patch), commit)}; ${limitOf(error)}`, more);
}

function limitOf({ code, message }: SlctError): string {
  if (code === "bad_answer")
    return `a proxy in front of the service refuses that with 413. Raise its limit, such as client_max_body_size of nginx, or ${sizeAdvice}`;
  const bytesMax = Number(/larger than (\d+) bytes/.exec(message)?.[1]);
  return `${bytesMax > 0 ? `the limit is ${sizeText(bytesMax)}` : "the service takes less"}: ${sizeAdvice}`;
}

/**
 * A refusal that may pass, or may come again for ever: by a proxy, a firewall, or for the rights of the token. Undefined for the
 * errors with which the service says that it is busy.
 */
export function doubtfulRefusal(error: unknown): SlctError | undefined {
  if (!isSlctError(error, "bad_answer", "forbidden", "unreachable") || error.status === 429 || error.status === 503)
    return undefined;
  const { code, status, details } = error;
  const who =
    code === "bad_answer" ? `a proxy in front of the service has refused a commit with ${status}.` : undefined;
  const message = who ?? `a commit was not stored: ${error.message.replace(/\.?$/, ".")}`;
  return new SlctError(code, message, { ...(status !== undefined && { status }), details, cause: error });
}
