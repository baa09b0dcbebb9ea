/**
 * `slct/testing`: the service in the same process as a test, with time that the test moves. Runs only on Node.
 */
export { explore } from "./explore.ts";
export type { Explored, ExploreOptions } from "./explore.ts";
export { matchers } from "./matchers.ts";
export type { Blocked, GivenState, Matched, MatcherTools, RunMatchers } from "./matchers.ts";
export { createTestCluster, TestCluster } from "./test-cluster.ts";
export type { Fault, SentRequest, TestClusterOptions, TestWorker } from "./test-cluster.ts";
export type { Time } from "../../cluster/environment.ts";
export type { VirtualTime } from "./virtual-time.ts";
