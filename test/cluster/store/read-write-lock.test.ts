import { expect, it } from "vitest";
import { ReadWriteLock } from "../../../cluster/store/read-write-lock.ts";

/** A lock, and named uses of it that last until `end` is called. `inside`: those that have the lock. */
function open() {
  const lock = new ReadWriteLock();
  const inside: string[] = [];
  const ends = new Map<string, (error?: Error) => void>();
  const use = (name: string) => () =>
    new Promise<void>((resolve, reject) => {
      inside.push(name);
      ends.set(name, (error) => {
        inside.splice(inside.indexOf(name), 1);
        if (error === undefined) resolve();
        else reject(error);
      });
    });
  const end = async (name: string, error?: Error) => {
    ends.get(name)?.(error);
    await new Promise(setImmediate);
  };
  return { lock, inside, use, end };
}

it("is granted in order, to several readers or one writer", async () => {
  const { lock, inside, use, end } = open();
  const all = [lock.shared(use("a")), lock.shared(use("b")), lock.exclusive(use("C")), lock.shared(use("d"))];
  all.push(lock.shared(use("e")), lock.exclusive(use("F")), lock.exclusive(use("G")));
  expect(inside).toEqual(["a", "b"]);
  await end("a");
  expect(inside).toEqual(["b"]);
  await end("b");
  expect(inside).toEqual(["C"]);
  await end("C");
  expect(inside).toEqual(["d", "e"]);
  await end("e");
  await end("d");
  expect(inside).toEqual(["F"]);
  await end("F");
  expect(inside).toEqual(["G"]);
  await end("G");
  await Promise.all(all);
  expect(inside).toEqual([]);
});

it("is released by a use that fails", async () => {
  const { lock, inside, use, end } = open();
  const failing = lock.exclusive(use("A"));
  const next = lock.shared(use("b"));
  await Promise.all([expect(failing).rejects.toThrow("no"), end("A", new Error("no"))]);
  expect(inside).toEqual(["b"]);
  await end("b");
  await next;
});
