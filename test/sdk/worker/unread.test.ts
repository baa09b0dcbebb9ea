/**
 * A worker learns of unread signals from the response to the end of a run.
 */
import { expect, test } from "vitest";
import { workflow } from "../../../sdk/sdk.js";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

const deaf = workflow("deaf", { version: 1 }, (p) => p.sleep("5s"));
const sender = workflow("sender", { version: 1 }, (p) => p.run("deaf/1").tell("early", 1));

test.for([1, 12])(
  "it names all inboxes, with one from before the start and %d more, and asks nothing",
  async (more) => {
    const lines: string[] = [];
    quietWorker({ workflows: [deaf, sender], warn: (line) => lines.push(line) });
    await (await cluster.client.start(sender, null)).result();
    const { id } = await cluster.client.start(deaf, null, { id: "1" });
    const names = Array.from({ length: more }, (_, n) => `late${n}`);
    for (const name of names) await cluster.client.run(id).tell(name, 1);
    const paths: string[] = [];
    cluster.onRequest = ({ path }) => void paths.push(path);
    await cluster.advance("1m");
    const ends = lines.filter((line) => line.includes("unread signals"));
    expect(ends.flatMap((line) => line.match(/(?<=1 in inbox )\w+/g)).sort()).toEqual(["early", ...names].sort());
    expect(paths.filter((path) => path.startsWith("/channel"))).toEqual([]);
  },
);
