/** What a record is called. */
import { repairText } from "../../runs/format/repair.js";
import type { RecordOut } from "../../protocol/runs.js";

export function nameOf({ Name, Kind, Step }: Pick<RecordOut, "Name" | "Kind" | "Step">): string {
  return Kind === "repair" ? repairText({ Name, Step }) : Name || kindText(Kind);
}

export function kindText(kind: RecordOut["Kind"]): string {
  return kind === "message" ? "signal" : kind;
}
