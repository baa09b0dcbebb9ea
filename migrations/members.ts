/**
 * What a node says when it meets a member that knows no cluster version that is still served.
 */
import { oldestVersion } from "../protocol/frozen/versions.ts";

export function oldMemberText(member: string): string {
  return (
    `member ${member} runs a release before 0.5.0, or has a --cluster-version-max below ${oldestVersion}, so this node cannot share a cluster with it. ` +
    "Stop all nodes, and then start this release on the same directories. " +
    `For a rolling upgrade, first upgrade all nodes to 0.5.0, and let the cluster reach version ${oldestVersion}. ` +
    "This node has written no new format, so its previous release can start again"
  );
}
