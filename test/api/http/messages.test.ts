/** The reader of a connection's messages, at both ends: any split of the bytes, garbage, and huge lengths. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { headLine, isClientHead, isNodeHead, MessageReader } from "../../../protocol/http/connection.ts";
import { requestLimits, responseLimits, type ClientHead, type NodeHead } from "../../../protocol/http/connection.ts";
import { seedsFrom } from "../../seeds.ts";

const runs = { numRuns: 150, seed: seedsFrom(1, 1)[0]! };

type Head = ClientHead | NodeHead;
type Whole = readonly [head: Head, body: readonly number[]];

const headers = fc.dictionary(fc.stringMatching(/^[a-z-]{1,9}$/), fc.stringMatching(/^[ -~\xa0-\xff]{0,20}$/), {
  noNullPrototype: true,
});
const body = fc.array(fc.oneof(fc.constantFrom(0x0a, 0x5b), fc.nat(255)), { maxLength: 300 });
const bare = (...heads: readonly Head[]) => fc.constantFrom(...heads.map((head): Whole => [head, []]));
const requests = fc
  .tuple(fc.maxSafeNat(), fc.stringMatching(/^\/[!-~]{0,30}$/), headers, body)
  .map(([number, url, own, bytes]): Whole => [[bytes.length, "request", number, "PUT", url, own], bytes]);
const responses = fc
  .tuple(fc.maxSafeNat(), fc.nat(599), headers, body)
  .map(([number, status, own, bytes]): Whole => [[bytes.length, "response", number, status, own], bytes]);
const cuts = fc.array(fc.oneof(fc.nat(3), fc.nat(400)), { maxLength: 60 });

const bytesOf = (messages: readonly Whole[]) =>
  Buffer.concat(messages.flatMap(([head, bytes]) => [Buffer.from(headLine(head)), Buffer.from(bytes)]));

describe.each([
  {
    end: "node",
    limits: requestLimits,
    isHead: isClientHead,
    one: fc.oneof(requests, bare([0, "ping"], [0, "cancel", 7])),
  },
  {
    end: "client",
    limits: responseLimits,
    isHead: isNodeHead,
    one: fc.oneof(responses, bare([0, "pong"], [0, "close"])),
  },
])("at the $end", ({ limits, isHead, one }) => {
  /** Reads the bytes in chunks of these lengths, and then the rest. */
  function read(bytes: Buffer, lengths: readonly number[] = []) {
    const reader = new MessageReader<Head>(limits, isHead);
    const messages: Whole[] = [];
    let at = 0;
    try {
      for (const length of [...lengths, bytes.length])
        for (const message of reader.read(bytes.subarray(at, (at += length))))
          messages.push([message.head, [...message.body]]);
    } catch {
      return "refused";
    }
    return { messages, hasBegun: reader.hasBegun };
  }

  test("messages arrive whole, however their bytes are split", async () => {
    const arrive = fc.property(fc.array(one), cuts, (messages, lengths) => {
      expect(read(bytesOf(messages), lengths)).toEqual({ messages, hasBegun: false });
    });
    await fc.assert(arrive, runs);
  });

  test("a message that lacks its end is not given out", async () => {
    const waits = fc.property(one, fc.nat(), cuts, (message, where, lengths) => {
      const bytes = bytesOf([message]);
      const part = bytes.subarray(0, 1 + (where % (bytes.length - 1)));
      expect(read(part, lengths)).toEqual({ messages: [], hasBegun: true });
    });
    await fc.assert(waits, runs);
  });

  test("damaged bytes give valid messages or a refusal, and their split makes no difference", async () => {
    const garbage = fc.oneof(
      fc.uint8Array(),
      fc.json().map((text) => Buffer.from(`${text}\n`)),
    );
    const damaged = fc.property(fc.array(one), fc.nat(), garbage, cuts, (messages, where, other, lengths) => {
      const whole = bytesOf(messages);
      const at = where % (whole.length + 1);
      const bytes = Buffer.concat([whole.subarray(0, at), other, whole.subarray(at + 1)]);
      const outcome = read(bytes);
      expect(read(bytes, lengths)).toEqual(outcome);
      for (const [head, got] of outcome === "refused" ? [] : outcome.messages)
        expect([isHead(head), got.length]).toEqual([true, head[0]]);
    });
    await fc.assert(damaged, runs);
  });

  test("a wrong or huge length is refused before any body comes", async () => {
    const lengths = fc.constantFrom(limits.bodyBytesMax + 1, 2 ** 53, "1e999", -1, 0.5, '"1"', null, "[1]");
    const refused = fc.property(one, lengths, ([head], length) => {
      expect(read(Buffer.from(headLine(head).replace(/\d+/, String(length))))).toBe("refused");
    });
    await fc.assert(refused, runs);
  });

  test("a head without an end is refused at its limit", () => {
    expect(read(Buffer.alloc(limits.headBytesMax, " "), [5])).toEqual({ messages: [], hasBegun: true });
    expect(read(Buffer.alloc(limits.headBytesMax + 1, " "), [5])).toBe("refused");
  });
});
