/**
 * Two examples of XState whose machines `invoke` a promise: `fetch` and `friends-list`.
 */
import { expect, test } from "vitest";
import { act, after, channel, end, goto, machine, recv, wait, type States } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const hour = { wait: "1h" } as const;

test("a machine fetches, and tries again after a second or a message", async () => {
  interface Answer {
    readonly greeting: string;
  }
  type Fetch = States<{ idle: string; loading: string; failure: string; success: Answer }>;
  const tried = new Map<string, number>();
  const fetching = machine<string, Fetch, string>(
    "fetch",
    { version: 1 },
    {
      start: (name) => goto("idle", name),
      states: {
        idle: wait({ select: () => ({ FETCH: recv("FETCH") }), on: { FETCH: (name) => goto("loading", name) } }),
        loading: act({
          retry: { attempts: 1 },
          step: (name): Answer => {
            tried.set(name, (tried.get(name) ?? 0) + 1);
            if (tried.get(name) === 1) throw new Error("503");
            return { greeting: `Hello, ${name}!` };
          },
          done: (_, answer) => goto("success", answer),
          failed: (name) => goto("failure", name),
        }),
        failure: wait({
          select: () => ({ late: after("1s"), RETRY: recv("RETRY") }),
          on: { late: (name) => goto("loading", name), RETRY: (name) => goto("loading", name) },
        }),
        success: wait({ select: () => ({ now: after(0) }), on: { now: ({ greeting }) => end(greeting) } }),
      },
    },
  );
  await explore(fetching, {
    runs: 20,
    scenario: async ({ client }) => {
      tried.clear();
      const started = await client.start(fetching, "World");
      await client.send("FETCH", null, hour);
      expect(await started.result()).toBe("Hello, World!");
    },
  });
});

interface Friend {
  readonly id: string;
  readonly name: string;
  readonly before: string;
}
type Friends = States<{ reading: Friend; editing: Friend; saving: Friend }>;
const events = (id: string) => ({
  edit: channel(`${id}-EDIT`),
  setName: channel<string>(`${id}-SET_NAME`),
  save: channel(`${id}-SAVE`),
  cancel: channel(`${id}-CANCEL`),
  close: channel(`${id}-CLOSE`),
});
const cancel = (friend: Friend) => goto("reading", { ...friend, name: friend.before });

/** @param save the promise that it invokes */
const friendMachine = (save: (name: string, signal: AbortSignal) => Promise<void>) =>
  machine<{ id: string; name: string }, Friends, string>(
    "friend",
    { version: 1 },
    {
      start: ({ id, name }) => goto("reading", { id, name, before: name }),
      states: {
        reading: wait({
          select: ({ id }) => {
            const { edit, cancel, close } = events(id);
            return { edit: recv(edit), cancel: recv(cancel), close: recv(close) };
          },
          on: { edit: (friend) => goto("editing", friend), cancel, close: ({ name }) => end(name) },
        }),
        editing: wait({
          select: ({ id }) => {
            const { setName, save, cancel } = events(id);
            return { setName: recv(setName), save: recv(save), cancel: recv(cancel) };
          },
          on: {
            setName: (friend, event) => goto("editing", { ...friend, name: event.ok ? event.value : friend.name }),
            save: (friend) => goto("saving", friend),
            cancel,
          },
        }),
        saving: act({
          step: ({ name }, { signal }) => save(name, signal),
          done: (friend) => goto("reading", { ...friend, before: friend.name }),
          select: ({ id }) => ({ cancel: recv(events(id).cancel) }),
          on: { cancel },
        }),
      },
    },
  );

test("a machine that saves can be told to stop, and the name is as before", async () => {
  const results = new Set<string>();
  const friend = friendMachine(() => Promise.resolve());
  let runs = 0;
  await explore(friend, {
    runs: 6,
    scenario: async ({ client }) => {
      const { edit, setName, save, cancel, close } = events("friend");
      const started = await client.start(friend, { id: "friend", name: "Ann" });
      await client.send(edit, null, hour);
      await client.send(setName, "Anna", hour);
      await client.send(save, null, hour);
      for (let late = (runs++ % 5) * 3; late > 0; late--) await client.getState(started.id);
      await client.send(cancel, null, hour);
      await client.send(close, null, hour);
      results.add(await started.result());
    },
  });
  expect([...results].sort()).toEqual(["Ann", "Anna"]);
});

test("the message aborts what the machine does, and so does a cancellation", async () => {
  const aborted: string[] = [];
  const friend = friendMachine(
    (name, signal) => new Promise(() => signal.addEventListener("abort", () => aborted.push(name))),
  );
  cluster.worker({ workflows: [friend], newsAfter: 0 });
  const save = async (id: string) => {
    const started = await cluster.client.start(friend, { id, name: id });
    await cluster.client.send(events(id).edit, null, hour);
    await cluster.client.send(events(id).save, null, hour);
    return started;
  };
  const [told, cancelled] = [await save("a"), await save("b")];
  await cluster.client.send(events("a").cancel, null, hour);
  await until(() => aborted.length === 1);
  await cluster.client.send(events("a").close, null, hour);
  expect(await told.result()).toBe("a");
  await cluster.client.run(cancelled.id).cancel();
  await expect(cancelled.result()).rejects.toMatchObject({ code: "cancelled" });
  expect(aborted).toEqual(["a", "b"]);
});
