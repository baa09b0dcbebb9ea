/**
 * `GET /cluster/backup`: whole, bounded, and ended when nobody reads it or the node goes.
 */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import type { ArchivePart } from "../../../cluster/snapshots/archive-format.ts";
import { readArchive } from "../../../cluster/snapshots/archive.ts";
import { backupsMax } from "../../../cluster/snapshots/backups.ts";
import { keys } from "../../../select/keys.ts";
import { Client, expectProblem } from "../../api/behaviour/client.ts";
import { startLocalServer } from "../../api/local-server.ts";
import type { LocalServer } from "../../api/local-server.ts";

describe("a backup", () => {
  let server: LocalServer;
  beforeEach(async () => {
    server = await startLocalServer();
  });
  afterEach(() => server.close());
  const http = new Client(() => ({ url: server.url, attemptsMax: 1 }));

  async function fill(states: number, bytes: number): Promise<void> {
    const data = Buffer.from(JSON.stringify("x".repeat(bytes)));
    for (let n = 0; n < states; n++)
      await server.node.submit({ kind: "put", id: `s${n}`, digest: `s${n}`, data, selects: [] });
  }

  /** The response, its body not read. */
  async function ask(path = "/cluster/backup"): Promise<IncomingMessage> {
    const asked = get(`${server.url}${path}`, { agent: false });
    const [response] = (await once(asked, "response")) as [IncomingMessage];
    response.on("error", () => undefined);
    return response;
  }

  async function partsOf(bytes: AsyncIterable<Uint8Array>): Promise<ArchivePart[]> {
    const parts: ArchivePart[] = [];
    for await (const part of readArchive(bytes)) parts.push(part);
    return parts;
  }

  /** More than sockets hold. */
  const much = { states: 200, bytes: 100_000 };

  test("an archive of everything, with its index and a name for a file", async () => {
    await fill(100, 1000);
    const response = await ask();
    expect(response.statusCode).toBe(200);
    expect(response.headers).toMatchObject({
      "content-type": "application/octet-stream",
      "content-disposition": 'attachment; filename="memory-101.slctarc"',
      "slct-index": "101",
      "slct-cluster-version": `${newestVersion}`,
      "cache-control": "no-store",
    });
    const parts = await partsOf(response);
    expect(parts[0]).toMatchObject({ kind: "header", header: { clusterId: "memory", index: 101, term: 1 } });
    const names = parts.flatMap((part) => (part.kind === "records" ? part.records.map(([key]) => key) : []));
    expect(names.filter((key) => key.startsWith(keys.state("")))).toHaveLength(100);
    expect(parts.at(-1)).toMatchObject({ kind: "trailer", trailer: { records: names.length } });
  });

  test("what is written meanwhile is not in it", async () => {
    await fill(much.states, much.bytes);
    const response = await ask();
    await server.node.submit({ kind: "put", id: "later", digest: "later", selects: [] });
    const parts = await partsOf(response);
    const names = parts.flatMap((part) => (part.kind === "records" ? part.records.map(([key]) => key) : []));
    expect(names).not.toContain(keys.state("later"));
  });

  test("beyond the limit: 503 overloaded, until one has ended", async () => {
    await fill(much.states, much.bytes);
    const open = await Promise.all(Array.from({ length: backupsMax }, () => ask()));
    const refused = await http.get("/cluster/backup");
    expectProblem(refused, 503, "overloaded");
    expect(refused.headers.get("retry-after")).toMatch(/^\d+$/);
    expect(JSON.stringify(refused.body)).toContain(`${backupsMax} backups at once`);
    await partsOf(open[0] as IncomingMessage);
    await partsOf(open[1] as IncomingMessage);
    await partsOf(await ask());
  });

  test("a client that goes, and one that does not read, make room for others", async () => {
    await server.close();
    server = await startLocalServer({ backupIdleMs: 200 });
    await fill(much.states, much.bytes);
    for (let n = 0; n < backupsMax; n++) (await ask()).destroy();
    for (let n = 0; n < backupsMax; n++) await ask();
    // All of these are given up; as many as there may be come through.
    let whole = 0;
    while (whole < backupsMax) {
      const response = await ask();
      if (response.statusCode === 200) {
        // If this process stalls, the server gives up on this reader too.
        await partsOf(response).then(
          () => whole++,
          (error: Error) => expect(error.message).toMatch(/aborted|cut off/),
        );
      } else {
        response.destroy();
      }
    }
  });

  test("a node that ends breaks off: the archive is not whole, and the connection says so", async () => {
    await fill(much.states, much.bytes);
    const response = await ask();
    server.node.close();
    await expect(partsOf(response)).rejects.toThrow(/aborted|cut off/);
    expectProblem(await http.get("/cluster/backup"), 503, "no_leader");
  });

  test("HEAD holds nothing; freshness is that of reads", async () => {
    for (let n = 0; n <= backupsMax; n++) {
      const { status } = await fetch(`${server.url}/cluster/backup`, { method: "HEAD" });
      expect(status).toBe(200);
    }
    expectProblem(await http.get("/cluster/backup?consistency=eventual"), 400, "bad_request");
    expect((await http.post("/cluster/backup")).status).toBe(405);
  });
});
