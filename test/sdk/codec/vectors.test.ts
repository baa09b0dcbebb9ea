/** The stored forms of encoded values. The tests of the Python package check the same file. */
import { readFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import type { Json } from "../../../protocol/http/responses.ts";
import { encrypted } from "../../../sdk/sdk.ts";
import { decodeValues, encodeSent } from "../../../sdk/values/codecs/encoded-values.ts";

interface Vectors {
  readonly key: string;
  readonly nonce: string;
  readonly vectors: readonly { readonly name: string; readonly chan: string; plain: Json; stored: Json }[];
}

const { key, nonce, vectors } = JSON.parse(readFileSync(new URL("vectors.json", import.meta.url), "utf8")) as Vectors;
const codecs = [encrypted(Buffer.from(key, "hex"), { covers: "all" })];

test.for(vectors)("$name", async ({ chan, plain, stored }, { onTestFinished }) => {
  const random = vi.spyOn(crypto, "getRandomValues").mockImplementation(() => Buffer.from(nonce, "hex"));
  onTestFinished(() => random.mockRestore());
  expect(await encodeSent(codecs, chan, plain)).toEqual(stored);
  expect(await decodeValues(codecs, stored)).toEqual(plain);
});
