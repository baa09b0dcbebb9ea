/**
 * The commands and the query of "Archive" in docs/backup.md, with the real DuckDB.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { Failure, workflow } from "../../../sdk/sdk.ts";
import { needs } from "../../needs.ts";
import { printed, useStage } from "../../e2e/cli/stage.ts";

const page = readFileSync(new URL("../../../docs/backup.md", import.meta.url), "utf8");
const [, manual = ""] = page.split("\n## Archive\n");
const blockOf = (language: string) => new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``).exec(manual)?.[1] ?? "";

describe.runIf(needs("duckdb"))("DuckDB", () => {
  const { client, deploy, dir, shell, until } = useStage();

  test("the query of the manual counts each step once, whatever the values are", async () => {
    const declined = new Set<unknown>(["declined", "retried"]);
    const order = workflow("order", { version: 1 }, async (p, input: unknown) => {
      await p.step("reserve", () => input);
      await p.step("charge", () => (declined.has(input) ? Promise.reject(new Failure("declined")) : 1));
    });
    deploy({ workflows: [order] });
    const inputs = ["declined", "retried", 2 ** 53 - 1, { a: [1, "b"] }, "half \ud83d, \0 and \n"];
    for (const [at, input] of inputs.entries())
      await until((await client().start(order, input, { id: `${at}` })).id, ({ EndedAt }) => EndedAt);
    const exportNow = () => printed(shell(`cd ${dir()} && ${blockOf("sh")}`));
    expect(await exportNow()).toContain("5 runs exported");
    declined.delete("retried");
    await client().run("order/1").retry();
    await client().run("order/1").result();
    expect(await exportNow()).toContain("1 run exported");

    const rows = execFileSync("duckdb", ["-json"], { cwd: dir(), input: blockOf("sql"), encoding: "utf8" });
    const p95_ms = expect.any(Number) as number;
    expect(JSON.parse(rows)).toEqual([
      { workflow: "order", step: "charge", steps: 5, failed: 1, p95_ms },
      { workflow: "order", step: "reserve", steps: 5, failed: 0, p95_ms },
    ]);
  });
});
