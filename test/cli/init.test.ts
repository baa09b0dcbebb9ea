/** What `slct init` refuses before it writes a file. */
import { expect, test } from "vitest";
import { init } from "../../src/cli/setup/init.ts";
import { emptyHome } from "./invoke.ts";

const origin = { dir: "data", nodeId: "n1", settings: {} };

test.for([
  [["n1=10.0.0.1", "n1=10.0.0.2"], "the ID n1"],
  [["10.0.0.1", "10.0.0.2", "10.0.0.2"], "the address 10.0.0.2:7001"],
] as const)("an embedded folder does not grow into %j", ([hosts, duplicate]) => {
  expect(() => init(hosts, { out: emptyHome }, origin)).toThrow(`two machines have ${duplicate}`);
});
