/**
 * Which signals an operation in a loop follows. Its idempotency keys depend on them, because after a restore another
 * signal can take the position of a lost one.
 *
 * A signal counts for the operations that its scope, and each scope around it up to the iteration, asks for afterwards.
 * A replay repeats that order. The carry may hold a signal, so those of an iteration also count for the next ones.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { longFingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { inboxChannel, isInboxOf, scheduleName } from "../../../protocol/names.ts";
import type { CaseBody } from "../../../protocol/http/requests.ts";
import { readAs } from "../../../runs/format/format.ts";
import { storedSignalOf, type JournalEntry, type LoopFrame } from "../../../runs/format/run.ts";
import { isBuiltIn } from "../origin.ts";
import type { Run } from "../run.ts";
import { ensureLoops, type Loops } from "../loops/records.ts";
import type { Scope } from "../scope.ts";

/**
 * Call this when the code asks for a select. From its first new wait for a message on, the keys of a loop follow its
 * messages. An iteration that has received one before keeps its keys. The runs of a schedule get theirs from their time.
 */
export function expectMessages(run: Run, scope: Scope, cases: readonly CaseBody[]): void {
  const { id, workflow } = run.origin;
  if (!scope.inLoop || run.isReplay || workflow.name === scheduleName) return;
  const isInbox = (chan: string) => isInboxOf(id, chan) || (isBuiltIn(workflow) && chan === inboxChannel(id));
  if (!cases.some(({ Op, Chan }) => Op === caseOps.recv && isInbox(String(Chan)))) return;
  const iteration = iterationOf(scope);
  const frame = frameOf(run, iteration);
  if (frame === undefined || frame.messages !== undefined || run.loops?.messages.has(iteration)) return;
  ensureLoops(run).frames.set(iteration.replace(/@\d+$/, ""), { ...frame, messages: "" });
}

/** Notes what a select in `scope` has received at `chan`, if it is a signal or a request. */
export function noteMessage(run: Run, scope: Scope, chan: unknown, entry: JournalEntry): void {
  if (!scope.inLoop || !isInboxOf(run.origin.id, String(chan))) return;
  const { t, id = t } = storedSignalOf(readAs(entry, "wait")?.data);
  const iteration = iterationOf(scope);
  if (frameOf(run, iteration)?.messages === undefined) return void ensureLoops(run).messages.set(iteration, []);
  if (id === undefined) return;
  for (let around: Scope | undefined = scope; around?.path.startsWith(iteration); around = around.parent) {
    // A retry may begin the items of a map at other moments.
    if (around.isMap) continue;
    const earlier = run.loops?.messages.get(around.path) ?? [];
    earlier.push({ count: around.count, digest: longFingerprint(`${earlier.at(-1)?.digest} ${id}`) });
    ensureLoops(run).messages.set(around.path, earlier);
  }
}

/** A digest of the signals that `op` follows. Undefined if there are none. */
export function messagesBefore(run: Run, op: string): string | undefined {
  if (!op.includes("@")) return undefined;
  const digests = [...op.matchAll(/\.(\d+)/g)].flatMap(({ index, 1: number }) => {
    const path = op.slice(0, index);
    const last = run.loops?.messages.get(path)?.findLast(({ count }) => count < Number(number));
    return [frameOf(run, path)?.messages, last?.digest].filter(Boolean);
  });
  return digests.length > 0 ? longFingerprint(digests.join()) : undefined;
}

/** Whether the keys of an object depend on its message in this iteration. Its own loop is its first one. */
export function followsMessages({ loops }: Run): boolean {
  const [frame] = loops?.frames.values() ?? [];
  return frame?.messages !== undefined;
}

/** Forgets the signals of an iteration. @returns what the frame of the next one keeps of them */
export function endMessages(loops: Loops, { path }: Scope): Pick<LoopFrame, "messages"> | undefined {
  const messages = loops.messages.get(path)?.at(-1)?.digest;
  for (const known of loops.messages.keys()) if (`${known}.`.startsWith(`${path}.`)) loops.messages.delete(known);
  return messages === undefined ? undefined : { messages };
}

function iterationOf({ path }: Scope): string {
  return /^.*@\d+/.exec(path)?.[0] ?? "";
}

function frameOf(run: Run, path: string): LoopFrame | undefined {
  const [, loop] = /^(.*)@\d+$/.exec(path) ?? [];
  return loop === undefined ? undefined : run.loops?.frames.get(loop);
}
