/**
 * How the command and the console show references and bytes.
 */
import { expect, test } from "vitest";
import { readableJson, referencesIn } from "../../runs/views/value-text.ts";

const $slct = `slctv1~prod~~1~${"0".repeat(24)}~${"0".repeat(64)}`;
const bytes = (length: number) => ({ $slct: "bytes", base64: Buffer.alloc(length).toString("base64") });

test.each<[unknown, string]>([
  [{ $slct, bytes: 6 * 2 ** 20, begins: '{"a":"}' }, '<6 MiB> {"a":"}…'],
  [{ $slct, bytes: 300_000, binary: true }, "<293 KiB, binary>"],
  [[{ $slct, bytes: 1500, codec: "aes" }], "[<1.5 KiB, codec aes>]"],
  [{ one: bytes(1), none: bytes(0) }, '{"one":<1 byte, binary>,"none":<0 bytes, binary>}'],
  [JSON.stringify(bytes(3)), JSON.stringify(JSON.stringify(bytes(3)))],
  [{ $slct: "slctv1~no-key", bytes: 1 }, '{"$slct":"slctv1~no-key","bytes":1}'],
])("%j", (value, text) => expect(readableJson(JSON.stringify(value))).toBe(text));

test("bytes that are cut have a size if they are the whole value", () => {
  const cut = (value: object) => readableJson(`${JSON.stringify(value).slice(0, 99)}…`, JSON.stringify(value).length);
  expect([cut(bytes(3072)), cut({ photo: bytes(3072) })]).toEqual(["<3 KiB, binary>", '{"photo":<binary>…']);
});

test("a reference is listed once", () => {
  const reference = { $slct, bytes: 1 };
  expect(referencesIn(JSON.stringify([reference, { again: reference }]))).toEqual([reference]);
});
