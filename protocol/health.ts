/** Decides whether a cluster is healthy. `slct status` and the console both show this. */
import type { ClusterOut, NodeOut } from "./http/responses.ts";

/** Members report once a second, so under load a healthy one seems to be thousands of entries behind. */
const lagEntriesMax = 100_000;

const manual = 'See "When nodes are lost" in docs/operations.md';
const rescue =
  "stop all nodes, keep every directory, and rescue the cluster from a survivor: slct backup --data-dir DIR FILE";

export interface HealthOut {
  /** What is wrong with the nodes, in sentences. A token without the right `admin` gets no details and no advice. */
  readonly Problems: readonly string[];
}

/** `brief` has only the IDs of nodes and the kinds of alarms, because the details can name files and stores. */
interface Problem {
  readonly brief: string;
  readonly full?: string;
}

/** What is wrong with the cluster, and what helps. The list is empty if the cluster is healthy. */
export function problemsOf(cluster: ClusterOut, { isBrief = false } = {}): string[] {
  return [...problemsIn(cluster)].map(({ brief, full = brief }) => (isBrief ? brief : full));
}

function* problemsIn({ Nodes, Changing }: ClusterOut): Generator<Problem> {
  const leader = Nodes.find(({ Role, Reachable }) => Role === "leader" && Reachable);
  if (!leader) yield { brief: "there is no leader", full: noLeaderText(Nodes) };
  if (Changing) yield { brief: "a change of the members is not committed yet" };
  // A leader has all that this cluster has acknowledged. After a mismatch, nobody knows whether that is the right data.
  const hasAllData = leader !== undefined && !Nodes.some((node) => node.Voter && isMismatched(node));
  for (const node of Nodes) {
    const { ID, Reachable, Voter, Leader, AppliedIndex, Alarms } = node;
    const lag = (leader?.AppliedIndex ?? 0) - AppliedIndex;
    if (hasOtherData(node)) {
      const full = `${Alarms.map(({ About }) => About).join("; ")}. Its directory may be the only copy. ${manual}`;
      yield { brief: `${ID} has other data`, full };
      continue;
    }
    if (!Reachable) yield { brief: `${ID} is unreachable`, full: unreachableText(node, hasAllData) };
    else if (!Voter) yield { brief: `${ID} catches up and does not vote yet` };
    else if (leader && Leader === null) yield { brief: `${ID} knows no leader` };
    else if (lag > lagEntriesMax) yield { brief: `${ID} is ${lag} entries behind` };
    for (const { Kind, About } of Alarms)
      yield { brief: `${ID} has the alarm ${Kind}`, full: `${ID} has the alarm ${Kind}: ${About}` };
  }
}

function isMismatched({ Alarms }: NodeOut): boolean {
  return Alarms.some(({ Kind }) => Kind === "state_mismatch");
}

/**
 * A member with other data sends no status, so it has no instance. The node that was asked reports the alarm for it.
 */
export function hasOtherData(node: NodeOut): boolean {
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
