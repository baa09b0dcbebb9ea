/**
 * `slct/testing`: the service in the same process as a test, with time that the test moves. Runs only on Node.
 */
export { explore } from "./explore.js";
export type { Explored, ExploreOptions } from "./explore.js";
export { matchers } from "./matchers.js";
export type { Blocked, GivenState, Matched, MatcherTools, RunMatchers } from "./matchers.js";
export { createTestCluster, TestCluster } from "./test-cluster.js";
export type { Fault, SentRequest, TestClusterOptions, TestWorker } from "./test-cluster.js";
export type { Time } from "../../cluster/environment.js";
export type { VirtualTime } from "./virtual-time.js";
