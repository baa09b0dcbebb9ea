/**
 * The answer of `GET /cluster` for people: a table of the members, and what is wrong.
 */
import type { ClusterOut, NodeOut } from "../api/answers.js";
import { writeJson } from "./json.js";
import type { Columns, Output } from "./output.js";
import { sizeText, visible } from "./text.js";

/** Members report once a second, so under load a healthy one seems to be thousands of entries behind. */
const lagEntriesMax = 100_000;

const columns: Columns<NodeOut> = {
  ID: ({ ID }) => ID,
  ENDPOINT: ({ Address }) => Address,
  ROLE: ({ Role, Reachable }) => (Reachable ? Role : "unreachable"),
  VERSION: ({ Version }) => Version || "-",
  "DB SIZE": ({ DBBytes }) => sizeText(DBBytes),
  "DISK FREE": ({ DiskFreeBytes }) => (DiskFreeBytes === undefined ? "-" : sizeText(DiskFreeBytes)),
  TERM: ({ Term }) => `${Term}`,
  INDEX: ({ LastIndex }) => `${LastIndex}`,
  APPLIED: ({ AppliedIndex }) => `${AppliedIndex}`,
  ALARMS: ({ Alarms }) => Alarms.map(({ Kind }) => Kind).join(","),
};

export function problemsOf({ Nodes, Changing }: ClusterOut): string[] {
  const leader = Nodes.find(({ Role, Reachable }) => Role === "leader" && Reachable);
  const problems = leader ? [] : ["there is no leader: more than half of the voters must run and reach each other"];
  if (Changing) problems.push("a change of the members is not committed yet");
  for (const { ID, Reachable, Voter, Leader, AppliedIndex, Alarms } of Nodes) {
    const lag = (leader?.AppliedIndex ?? 0) - AppliedIndex;
    if (!Reachable) problems.push(`${ID} is unreachable. Start it, or if it is lost: slct member rm ${ID}`);
    else if (!Voter) problems.push(`${ID} catches up and does not vote yet`);
    else if (leader && Leader === null) problems.push(`${ID} knows no leader`);
    else if (lag > lagEntriesMax) problems.push(`${ID} is ${lag} entries behind`);
    problems.push(...Alarms.map(({ Kind, About }) => `${ID} has the alarm ${Kind}: ${About}`));
  }
  return problems;
}

export function statusText(cluster: ClusterOut, out: Output): string {
  const Problems = problemsOf(cluster);
  if (out.format === "json") return `${writeJson({ ...cluster, Problems })}\n`;
  // Nodes of release 0.1.0 report no cluster version.
  const { ID, Nodes, ClusterVersion = 1 } = cluster;
  const members = out.list(Nodes, columns, (node) => node.ID);
  if (out.format === "name") return members;
  const verdict = Problems.length === 0 ? out.styled("green", "healthy") : out.styled("red", "not healthy");
  const lines = [`${visible(ID)}, cluster version ${ClusterVersion}: ${verdict}`, ...Problems.map(visible)];
  return `${members}\n${lines.join("\n  ")}\n`;
}
