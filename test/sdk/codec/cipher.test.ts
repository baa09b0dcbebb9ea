/** AES-GCM with the functions of Node.js, and with those of the web platform. */
import { expect, test, vi } from "vitest";
import { cipherOf, webCipher } from "../../../sdk/values/codecs/cipher.ts";

const texts = ["", '{"city":"Zürich 🏔"}', "x".repeat(100_000)];

test.for([16, 24, 32])("each reads what the other has written with a key of %i bytes", async (length) => {
  const key = new Uint8Array(length).fill(7);
  const [node, web] = [cipherOf(key), webCipher(key)];
  for (const text of texts) {
    expect(await web.decode(await node.encode(text))).toBe(text);
    expect(await node.decode(await web.encode(text))).toBe(text);
  }
});

test.for([cipherOf, webCipher])("%o refuses changed data, short data and wrong keys", async (open) => {
  const cipher = open(new Uint8Array(32));
  const bytes = await cipher.encode("secret");
  for (const [at, byte] of bytes.entries()) {
    await expect(cipher.decode(bytes.with(at, byte ^ 1))).rejects.toThrow();
    await expect(cipher.decode(bytes.subarray(0, at))).rejects.toThrow();
  }
  await expect(open(new Uint8Array(32).fill(1)).decode(bytes)).rejects.toThrow();
  await expect(open(new Uint8Array(5)).encode("secret")).rejects.toThrow(/key length/);
});

test("Node.js sends no value to another thread", async ({ onTestFinished }) => {
  const jobs = [vi.spyOn(crypto.subtle, "encrypt"), vi.spyOn(crypto.subtle, "decrypt")];
  onTestFinished(() => jobs.forEach((job) => job.mockRestore()));
  const cipher = cipherOf(new Uint8Array(32));
  await cipher.decode(await cipher.encode("1"));
  expect(jobs.map(({ mock }) => mock.calls.length)).toEqual([0, 0]);
});
