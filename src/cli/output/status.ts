/**
 * The response of `GET /cluster` for people: a table of the members, and what is wrong.
 */
import { holdLines } from "../commands/holds.ts";
import type { ClusterOut, NodeOut } from "../../../protocol/http/responses.ts";
import { backupText } from "../../../protocol/backup.ts";
import { hasOtherData, problemsOf } from "../../../protocol/health.ts";
import { writeJson } from "./json.ts";
import type { Columns, Output } from "./output.ts";
import { sizeText, visible } from "./text.ts";

const columns: Columns<NodeOut> = {
  ID: ({ ID }) => ID,
  ENDPOINT: ({ Address }) => Address,
  ROLE: (node) => {
    if (hasOtherData(node)) return "other data";
    return node.Reachable ? node.Role : "unreachable";
  },
  VERSION: ({ Version }) => Version || "-",
  "DB SIZE": ({ DBBytes }) => sizeText(DBBytes),
  "DISK FREE": ({ DiskFreeBytes }) => (DiskFreeBytes === undefined ? "-" : sizeText(DiskFreeBytes)),
  TERM: ({ Term }) => `${Term}`,
  INDEX: ({ LastIndex }) => `${LastIndex}`,
  APPLIED: ({ AppliedIndex }) => `${AppliedIndex}`,
  ALARMS: ({ Alarms }) => Alarms.map(({ Kind }) => Kind).join(","),
};

export function statusText(cluster: ClusterOut, out: Output): string {
  const Problems = problemsOf(cluster);
  if (out.format === "json") return `${writeJson({ ...cluster, Problems })}\n`;
  const { ID, Nodes, ClusterVersion } = cluster;
  const members = out.list(Nodes, columns, (node) => node.ID);
  if (out.format === "name") return members;
  const verdict = Problems.length === 0 ? out.styled("green", "healthy") : out.styled("red", "not healthy");
  const lines = [`${visible(ID)}, cluster version ${ClusterVersion}: ${verdict}`, ...Problems.map(visible)];
  const backup = cluster.Backup === undefined ? "" : `${visible(backupText(cluster.Backup))}\n`;
  const holds = holdLines(cluster.Holds ?? []).map((line) => `${line}\n`);
  const notes = Nodes.map(({ ID: id, OutdatedFlags: flags }) =>
    flags === undefined ? "" : `${visible(`${id} differs: ${flags}. The flag has no effect, so remove it`)}\n`,
  );
  return `${members}\n${backup}${notes.join("")}${holds.join("")}${lines.join("\n  ")}\n`;
}
