/** What a record is called. */
import { kindText, repairText } from "../../runs/format/repairs/repair.ts";
import type { RecordOut } from "../../protocol/http/runs.ts";

export function nameOf({ Name, Kind, Step }: Pick<RecordOut, "Name" | "Kind" | "Step">): string {
  return Kind === "repair" ? repairText({ Name, Step }) : Name || kindText({ Kind });
}
