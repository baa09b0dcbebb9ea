/**
 * The finding about signals that wait for a run which does not exist. api/handlers/runs/early-signals.ts gives them a keeper.
 */
import type { FindingOut } from "../../protocol/http/inspection.ts";
import { keptFor } from "../../protocol/names.ts";
import { dueOf } from "../../select/keys.ts";
import type { State } from "../../select/types.ts";
import type { Survey } from "./findings.ts";
import type { Reader } from "./reader.ts";

const hourMs = 3_600_000;
const decoder = new TextDecoder();

export function undeliveredOf(reader: Reader, keeper: State, { nowMs, olderMs }: Survey): FindingOut | undefined {
  const { id, vars, createdAtMs, retainKey } = keeper;
  const run = keptFor(id);
  if (run === undefined || nowMs - createdAtMs < olderMs || reader.state(run) !== undefined) return undefined;
  const { chan } = JSON.parse(vars ? decoder.decode(vars) : "{}") as { readonly chan?: unknown };
  const sender = typeof chan === "string" && reader.sees(chan) ? reader.chan(chan)?.last?.send?.state : undefined;
  const from = sender !== undefined && reader.sees(sender) ? ` from ${sender}` : "";
  const end =
    retainKey === undefined ? "" : ` It is deleted within ${Math.ceil((dueOf(retainKey) - nowMs) / hourMs)} h.`;
  const Error = `A signal${from} waits for the run ${run}, which does not exist.${end}`;
  return { Kind: "undelivered", Since: Math.floor(createdAtMs), Members: [id], Error };
}
