/**
 * The response of `GET /cluster` for people: a table of the members, and what is wrong.
 */
import { holdLines } from "./commands/holds.js";
import type { ClusterOut, NodeOut } from "../../protocol/responses.js";
import { backupText } from "../../protocol/backup.js";
import { writeJson } from "./json.js";
import type { Columns, Output } from "./output.js";
import { sizeText, visible } from "./text.js";

/** Members report once a second, so under load a healthy one seems to be thousands of entries behind. */
const lagEntriesMax = 100_000;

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

const manual = 'See "When nodes are lost" in docs/operations.md';
const rescue =
  "stop all nodes, keep every directory, and rescue the cluster from a survivor: slct backup --data-dir DIR FILE";

export function problemsOf({ Nodes, Changing }: ClusterOut): string[] {
  const leader = Nodes.find(({ Role, Reachable }) => Role === "leader" && Reachable);
  const problems = leader ? [] : [noLeaderText(Nodes)];
  if (Changing) problems.push("a change of the members is not committed yet");
  // A leader has all that this cluster has acknowledged. After a mismatch, nobody knows whether that is the right data.
  const hasAllData = leader !== undefined && !Nodes.some((node) => node.Voter && isMismatched(node));
  for (const node of Nodes) {
    const { ID, Reachable, Voter, Leader, AppliedIndex, Alarms } = node;
    const lag = (leader?.AppliedIndex ?? 0) - AppliedIndex;
    if (hasOtherData(node)) {
      problems.push(`${Alarms.map(({ About }) => About).join("; ")}. Its directory may be the only copy. ${manual}`);
      continue;
    }
    if (!Reachable) problems.push(unreachableText(node, hasAllData));
    else if (!Voter) problems.push(`${ID} catches up and does not vote yet`);
    else if (leader && Leader === null) problems.push(`${ID} knows no leader`);
    else if (lag > lagEntriesMax) problems.push(`${ID} is ${lag} entries behind`);
    problems.push(...Alarms.map(({ Kind, About }) => `${ID} has the alarm ${Kind}: ${About}`));
  }
  return problems;
}

function isMismatched({ Alarms }: NodeOut): boolean {
  return Alarms.some(({ Kind }) => Kind === "state_mismatch");
}

/**
 * A member with other data sends no status, so it has no instance. The node that was asked reports the alarm for it.
 */
function hasOtherData(node: NodeOut): boolean {
  return node.Instance === "" && isMismatched(node);
}

function noLeaderText(nodes: readonly NodeOut[]): string {
  // A node that joins learns of the voters only with the records.
  if (!nodes.some(({ Voter }) => Voter))
    return "there is no leader yet for this node: it waits until it is added, and gets the records. Ask a member: slct status -e URL";
  if (nodes.every(({ LastIndex }) => LastIndex === 0))
    return `there is no leader and no data: a new cluster waits for its members. If this one is not new, ${rescue}`;
  return `there is no leader: more than half of the voters must run and reach each other. If their disks are lost, ${rescue}`;
}

/** Advises a removal only if the member cannot have data that the leader lacks. */
function unreachableText({ ID, Voter, Instance }: NodeOut, hasAllData: boolean): string {
  if (!hasAllData) return `${ID} is unreachable. Start it, and keep its directory`;
  if (Voter && Instance === "")
    return `${ID} is unreachable, and was never seen here. Start it: it may have the data of an earlier cluster. ${manual}`;
  return `${ID} is unreachable. Start it, or upgrade it if its log says "too old". If it is lost: slct member rm ${ID}`;
}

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
