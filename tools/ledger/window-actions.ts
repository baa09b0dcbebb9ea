/**
 * What people do to the window of a program: they send it events, and try to send its run back.
 */
import { runPath } from "../../protocol/http/paths.ts";
import { depthMax } from "../../sdk/values/stored/walk.ts";
import type { Deed } from "./case.ts";
import { nth, type Stage } from "./stage.ts";
import { editsOf } from "./program/windows.ts";

const key = "a";
const id = `edits/${key}`;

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
