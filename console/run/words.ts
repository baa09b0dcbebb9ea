/** What a record is called. */
import { kindText, repairText } from "../../runs/format/repairs/repair.js";
import type { RecordOut } from "../../protocol/http/runs.js";

export function nameOf({ Name, Kind, Step }: Pick<RecordOut, "Name" | "Kind" | "Step">): string {
  return Kind === "repair" ? repairText({ Name, Step }) : Name || kindText({ Kind });
}
