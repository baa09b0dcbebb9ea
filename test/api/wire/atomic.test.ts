/** The fields that change a state without its lock. test/select/transcripts has their rules. */
import { expect, test } from "vitest";
import type { StateOut } from "../../../protocol/http/responses.ts";
import { TokenFixture } from "../token-fixture.ts";

const api = new TokenFixture();
const waiting = { Selects: [{ ID: "wait" }] };

test("a forced change nests the text of the old data, and spares a later state with the ID", async () => {
  api.use({});
  const { Life } = (await api.ask("ops", "PUT /state/a", { ...waiting, Data: { n: 1 } })).body as { Life: number };
  const end = { Force: true, If: { Life, Is: "open" }, Data: { end: true }, Nest: "ran" };
  expect(await api.ask("ops", "PATCH /state/a", end)).toMatchObject({ status: 200, body: { Status: "done", Life } });
  expect((await api.ask("ops", "GET /state/a")).body).toMatchObject({ Data: { end: true, ran: { n: 1 } }, Life });

  expect((await api.ask("ops", "PUT /state/a", { ...waiting, IfEnded: "replace" })).status).toBe(201);
  expect(await api.ask("ops", "PATCH /state/a", end)).toMatchObject({ status: 412, body: { Status: "waiting" } });
});

test("an amendment keeps selects and results, and ends the lease only with new data", async () => {
  api.use({});
  await api.ask("ops", "PUT /state/m", { Selects: [{ ID: "wait" }, { ID: "now", Cases: [{ Op: "default" }] }] });
  const { Lock } = (await api.ask("ops", "POST /state/m/lock", {})).body as { Lock: string };
  const read = async () => (await api.ask("ops", "GET /state/m?holder=true")).body;
  await api.ask("ops", "PATCH /state/m", { Amend: true, Add: [{ ID: "more" }] });
  expect(await read()).toMatchObject({ Status: "running", Holder: { Details: null } });
  await api.ask("ops", "PATCH /state/m", { Amend: true, Data: 1 });
  expect((await api.ask("ops", "PATCH /state/m", { Lock, Data: 2 })).body).toMatchObject({ code: "lock_error" });
  expect(await read()).toMatchObject({ Status: "pending", Data: 1, Selects: { length: 3 }, Results: { length: 1 } });
});

test("a commit with a CommitID repeats only the one with that ID", async () => {
  api.use({});
  await api.ask("ops", "PUT /state/c", waiting);
  const { Lock } = (await api.ask("ops", "POST /state/c/lock", {})).body as { Lock: string };
  const lengths = [];
  for (const CommitID of ["1", "1", "2", undefined, undefined]) {
    const { body } = await api.ask("ops", "PATCH /state/c", { Lock, CommitID, Hold: true, Journal: { Add: [0] } });
    lengths.push((body as { JournalLength: number }).JournalLength);
  }
  expect(lengths).toEqual([1, 1, 2, 3, 3]);
  for (const CommitID of ["", "x".repeat(65), 1])
    expect((await api.ask("ops", "PATCH /state/c", { Lock, CommitID })).status).toBe(400);
});

test("a brief delivery leaves out the data only if it is that of the commit", async () => {
  api.use({});
  await api.ask("ops", "PUT /state/b", { ...waiting, Data: 0 });
  let { Lock } = (await api.ask("ops", "POST /state/b/lock", {})).body as unknown as StateOut;
  const commit = async (body: object) => {
    const Add = [{ ID: Lock, Cases: [{ Op: "default" }] }];
    const state = (await api.ask("ops", "PATCH /state/b?wait=1", { Lock, Add, ...body })).body as unknown as StateOut;
    ({ Lock } = state);
    return [state.Data, state.SameData, state.Results.length, state.Selects.some(({ Result }) => Result)];
  };
  expect(await commit({ Data: 1 })).toEqual([1, undefined, 1, true]);
  expect(await commit({ Data: 2, Brief: true })).toEqual([undefined, true, 1, false]);
  expect(await commit({ Brief: true })).toEqual([2, undefined, 1, false]);
  expect(await commit({ Data: {}, Nest: "old", Brief: true })).toEqual([{ old: 2 }, undefined, 1, false]);
});

test("an amended priority moves a pending state ahead", async () => {
  api.use({});
  for (const id of ["job-1", "job-2"])
    await api.ask("ops", `PUT /state/${id}`, { Selects: [{ ID: "now", Cases: [{ Op: "default" }] }] });
  await api.ask("ops", "PATCH /state/job-2", { Amend: true, Priority: 5 });
  await api.ask("ops", "GET /state/poll?prefix=job-&max=1");
  expect((await api.ask("ops", "GET /state/job-2")).body).toMatchObject({ Status: "running" });
});

test("data cannot be nested without end", async () => {
  api.use({});
  await api.ask("ops", "PUT /state/deep", { Data: ['"[{\\'] });
  const nest = () => api.ask("ops", "PATCH /state/deep", { Force: true, Data: {}, Nest: "old" });
  for (let levels = 2; levels <= 128; levels++) expect((await nest()).status).toBe(200);
  expect((await nest()).body).toMatchObject({ code: "too_deep" });
});

test("a value needs no room for a state, unless it creates one", async () => {
  api.use({ small: "write cart/ states=1" });
  const body = (id: string) => ({ ...waiting, Send: { Chan: `${id}/in`, Data: 1, Buffer: 5 } });
  const tell = (key: string) => api.ask("small", `PUT /state/cart%2F${key}`, body(`cart/${key}`));
  expect(await tell("1")).toMatchObject({ status: 201, body: { Created: true } });
  expect(await tell("1")).toMatchObject({ status: 200, body: { Created: false } });
  expect((await tell("2")).status).toBe(429);
});

test("a state shows its traits, and can be sent back with them", async () => {
  api.use({});
  const traits = { AtEnd: [{ Chan: "t/result", Value: { gone: true } }], ResumeOn: "wait" };
  await api.ask("ops", "PUT /state/t", { ...waiting, ...traits });
  const { body } = await api.ask("ops", "GET /state/t");
  expect(body).toMatchObject(traits);
  const { Lock } = (await api.ask("ops", "POST /state/t/lock", {})).body as { Lock: string };
  expect((await api.ask("ops", "PUT /state/t", { ...(body as object), Lock })).status).toBe(200);

  await api.ask("ops", "PATCH /state/t", { Force: true, AtEnd: null });
  expect((await api.ask("ops", "GET /channel/t%2Fresult")).status).toBe(404);
});

test.each<[string, object, string]>([
  ["PATCH", { Amend: true, Force: true }, "no Force"],
  ["PATCH", { Force: true, Lock: "x" }, "takes no Lock"],
  ["PATCH", { Force: true, Cancel: ["x"] }, "takes no Cancel"],
  ["PATCH", { Force: true, Nest: "old", Data: [] }, "needs an object"],
  ["PATCH", { Force: true, Nest: "old", Data: { old: 1 } }, "has the field"],
  ["PATCH", { Force: true, If: { Status: "done" } }, "Possible are Life, Is"],
  ["PUT", { Lock: "x", Send: { Chan: "c" } }, "without a Lock"],
  ["PUT", { Inherit: "a/" }, "needs"],
  ["PUT", { AtEnd: [..."abcdefghi"] }, "more than 8"],
  ["PUT", { AtEnd: [{ Chan: "c", Value: "x".repeat(1024) }] }, "more than 1024 bytes"],
])("%s %j is refused", async (method, body, cause) => {
  api.use({});
  const { detail } = (await api.ask("ops", `${method} /state/wrong`, body)).body as { detail: string };
  expect(detail).toContain(cause);
});
