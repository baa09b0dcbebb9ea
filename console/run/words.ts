/** What a record is called. */
import { kindText, repairText } from "../../runs/format/repair.js";
import type { RecordOut } from "../../protocol/runs.js";

export function nameOf({ Name, Kind, Step }: Pick<RecordOut, "Name" | "Kind" | "Step">): string {
  return Kind === "repair" ? repairText({ Name, Step }) : Name || kindText({ Kind });
}
