/** Workers up to 0.3.0 enforce limits with gates and permits. The API refuses those, and lets all other requests pass. */
import { describe, expect, test } from "vitest";
import { refuseGates } from "../../../migrations/gates.ts";
import type { Command } from "../../../select/command.ts";
import { TokenFixture } from "../../api/token-fixture.ts";
import { needs } from "../../needs.ts";
import { entriesOf } from "./logs.ts";

function isRefused(command: Command): boolean {
  if (command.kind === "group") return command.commands.some(isRefused);
  try {
    if (command.kind === "put" || command.kind === "patch") refuseGates(command);
    return false;
  } catch {
    return true;
  }
}

test.runIf(needs("tar")).for([
  ["0.2.0", true],
  ["0.3.0", true],
  ["0.4.0", false],
  ["0.5.0", false],
] as const)("the recorded requests of %s at a limit are refused: %s", async ([release, expected]) => {
  const entries = await entriesOf(release);
  expect(entries.some(({ command }) => isRefused(command))).toBe(expected);
});

describe("the API", () => {
  const api = new TokenFixture();
  const gate = "slct.limit/concurrency/order/all";
  const waiting = [{ ID: "start", Cases: [{ Op: 2, Chan: `${gate}/~queue/0`, Data: { count: 1, id: "order/1" } }] }];

  test.for<[string, string, object]>([
    ["a run that spawns its gate", "order/1", { Selects: waiting, Spawn: [{ ID: gate }] }],
    ["a gate of a rate in a namespace", "shop:slct.limit/rate/order/all", { Data: { gate: 2 } }],
    ["a permit", "order/1", { Spawn: [{ ID: "slct.limit/~permit/1" }] }],
  ])("refuses %s before it writes anything", async ([, id, body]) => {
    api.use({});
    const { appliedIndex } = api.server.node;
    const detail = expect.stringMatching(/SDK up to 0\.3\.0.*Install the SDK/) as unknown;
    const refused = await api.ask("ops", `PUT /state/${encodeURIComponent(id)}`, body);
    expect(refused).toMatchObject({ status: 400, body: { code: "bad_request", detail } });
    expect(api.server.node.appliedIndex).toBe(appliedIndex);
  });

  test("keeps the limit of a definition if a worker of 0.3.0 declares another one", async () => {
    api.use({});
    const id = encodeURIComponent("slct.limit/~rule/concurrency/order");
    const Data = { format: 1, kind: "concurrency", declared: { count: 2 }, defined: "2" };
    await api.ask("ops", `PUT /state/${id}`, { Data, Selects: [{ ID: "rule" }] });
    const { Lock } = (await api.ask("ops", `POST /state/${id}/lock`, {})).body;
    const changed = await api.ask("ops", `PATCH /state/${id}`, { Lock, Data: { ...Data, declared: { count: 9 } } });
    expect(changed.status).toBe(200);
    const { body } = await api.ask("ops", `GET /state/${id}`);
    expect(body).toMatchObject({ Data, Limit: { Count: 2 }, Status: "waiting" });
  });
});
