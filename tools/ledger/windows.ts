/**
 * A window of a program: the batch or the debounce `edits`, the workflow `index` that gets its events, and what people do to it.
 */
import { runPath } from "../../protocol/paths.js";
import { depthMax } from "../../sdk/values/plain.js";
import type { Build } from "./application.js";
import type { Deed, Program, WindowKind } from "./case.js";
import { nth, type Stage } from "./stage.js";

interface Edit {
  readonly n: number;
}

const key = "a";
const id = `edits/${key}`;

export function windowKindOf({ window, swapsWindow }: Program, version: number): WindowKind | undefined {
  if (!swapsWindow || version === 1) return window;
  return window === "batch" ? "debounce" : "batch";
}

/** The window of this version, and the targets of all versions so far, because an open window keeps its target. */
export function windowWorkflowsOf(build: Build) {
  if (build.program.window === undefined) return [];
  const targets = Array.from({ length: build.version }, (_, at) => indexOf({ ...build, version: at + 1 }));
  return [editsOf(build), ...targets];
}

function indexOf({ sdk, program, version, outside }: Build) {
  const wantsList = windowKindOf(program, version) === "batch";
  return sdk.workflow<Edit | Edit[]>("index", { version }, (p, input) =>
    p.step("index", ({ idempotencyKey }) => {
      const events = [input].flat().map(({ n }) => n);
      const hasShape = Array.isArray(input) === wantsList;
      outside.report({ is: "handled", events, hasShape, key: idempotencyKey }, p.info.id, p.info.id);
    }),
  );
}

function editsOf(build: Build) {
  const { sdk, program, version } = build;
  const times = { quiet: "30s", maxWait: "2m" } as const;
  if (windowKindOf(program, version) === "debounce") return sdk.debounce<Edit>("edits", indexOf(build), times);
  return sdk.batch<Edit>("edits", indexOf(build), { ...times, maxSize: 3 });
}

export async function send(stage: Stage, { count = 1, byHttp, isDeep }: Extract<Deed, { do: "send" }>): Promise<void> {
  if (stage.played.program.window === undefined) return;
  const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);
  for (let sent = 0; sent < count; sent++) {
    const event = { n: stage.nextNumber(), ...(isDeep && { nested: nested(depthMax - 1) }) };
    const body = { Inbox: "event", Data: event, Start: {}, IfEnded: "restart" };
    const call: Promise<unknown> = byHttp
      ? stage.http("POST", runPath(id, "/tell"), body)
      : editsOf(stage.build).add(stage.client, key, event);
    const { error } = await stage.outcomeOf(call);
    if (error === undefined) stage.history.add({ is: "sent", event: event.n, isDeep });
  }
}

/** An operator sends the run of the window back to one of its records. That may be refused, also with `force`. */
export async function rewindWindow(stage: Stage, { by, from }: Extract<Deed, { do: "rewind window" }>): Promise<void> {
  const { client, history } = stage;
  const { value: timeline } = await stage.outcomeOf(client.getTimeline(id));
  if (timeline === undefined) return;
  const point = nth(["start", ...timeline.Records.map(({ Op }) => Op)], from) ?? "start";
  const call: Promise<unknown> =
    by === "fork" ? client.fork(id, { from: point, force: true }) : client.run(id).reset(point, { force: true });
  const { error } = await stage.outcomeOf(call);
  history.note(`${by.toUpperCase()} ${id} from ${point}${error ? ` is refused: ${error.message}` : ""}`);
}
