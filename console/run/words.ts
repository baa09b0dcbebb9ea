/** What a record is called. */
import type { RecordOut } from "../../protocol/runs.js";

export const nameOf = ({ Name, Kind }: Pick<RecordOut, "Name" | "Kind">) => Name || Kind;
