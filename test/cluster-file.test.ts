/**
 * `cluster.json` after somebody has edited it.
 */
import { expect, test } from "vitest";
import { parseClusterFile } from "../src/cli/local/cluster-file.ts";

const cluster = { clusterId: "c", members: [{ id: "n1", apiPort: 8081, peerPort: 9081 }], webhookSecret: "whsec_x" };
const text = JSON.stringify(cluster, null, 2);

test("a byte order mark changes nothing", () => {
  expect(parseClusterFile(`\ufeff${text}`)).toEqual(cluster);
});

test.each([
  ["a comma too many", text.replace("9081\n    }", "9081\n    },"), "in line 9, column 3"],
  ["a port in quotes", text.replace("8081", '"8081"'), "members[0].apiPort must be a number without quotes"],
  ["no members", text.replace("members", "nodes"), "members must be a list"],
])("%s is named with its place", (_name, edited, message) => {
  expect(() => parseClusterFile(edited)).toThrow(message);
  expect(() => parseClusterFile(edited)).not.toThrow("whsec_x");
});
