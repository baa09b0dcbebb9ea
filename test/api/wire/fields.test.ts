/**
 * Names of fields as clients write them: taken, skipped, refused with the right one, or ignored and reported.
 */
import { describe, expect, test } from "vitest";
import type { BodyName } from "../../../api/contract.ts";
import { defaultLimits } from "../../../api/rules.ts";
import { readBody } from "../../../api/wire/checks.ts";
import { SlctError } from "../../../protocol/errors.ts";

function read(name: BodyName, value: object): string {
  try {
    const { body, ignored } = readBody(name, Buffer.from(JSON.stringify(value)), defaultLimits);
    return [...Object.keys(body), ...[...ignored].map((one) => `ignored ${one}`)].join(" ");
  } catch (error) {
    if (error instanceof SlctError) return `${error.code}: ${error.message}`;
    throw error;
  }
}

const recv = { Op: 1, Chan: "c" };
const inSelect = (select: object) => ({
  Selects: [
    { ID: "0", Cases: [] },
    { ID: "1", Cases: [recv], ...select },
  ],
});
const inCase = (one: object) => inSelect({ Cases: [recv, { Op: 1, Chan: "c", ...one }] });

test("letter case does not count, at any depth", () => {
  const text = '{"data":1.0,"SELECTS":[{"id":"1","cases":[{"op":1,"chan":"c","notbefore":5}]}]}';
  const { body } = readBody("PutBody", Buffer.from(text), defaultLimits);
  expect(body).toEqual({
    Data: Buffer.from("1.0"),
    Selects: [{ ID: "1", Cases: [{ Op: 1, Chan: "c", NotBefore: 5 }] }],
  });
});

describe("a name that is probably a mistake", () => {
  test.each<[BodyName, object, string, string]>([
    ["PutBody", { Data: 1, Selcts: [] }, "Selcts", "Selects"],
    ["PutBody", { Data: 1, Select: [] }, "Select", "Selects"],
    ["PutBody", { Data: 1, Cases: [] }, "Cases", "Selects"],
    ["PutBody", { Data: 1, Add: [] }, "Add", "Selects"],
    ["PutBody", inSelect({ Choise: "order" }), "Choise in Selects[1]", "Choice"],
    ["PutBody", { Selects: [{ ID: "1", ...recv }] }, "Op in Selects[0]", "Cases"],
    ["PutBody", inCase({ Chan: undefined, Channel: "c" }), "Channel in Selects[1].Cases[1]", "Chan"],
    ["PutBody", inCase({ Chan: undefined, Chanel: "c" }), "Chanel in Selects[1].Cases[1]", "Chan"],
    ["PutBody", inCase({ not_before: 1 }), "not_before in Selects[1].Cases[1]", "NotBefore"],
    ["PutBody", inCase({ Timeout: "5s" }), "Timeout in Selects[1].Cases[1]", "After"],
    ["PutBody", { Spawn: [{ ID: "x", Selcts: [] }] }, "Selcts in Spawn[0]", "Selects"],
    ["PutBody", { Make: [{ Chan: "x", Size: 1 }] }, "Size in Make[0]", "Buffer"],
    ["PutBody", { Callback: { Type: 1, URL: "http://x/" } }, "URL in Callback", "URI"],
    ["PutBody", { Callback: { Type: 1, URI: "http://x/", Retry: { For: 1, Fro: 1 } } }, "Fro in Callback.Retry", "For"],
    ["PatchBody", { Lock: "x", Selects: [] }, "Selects", "Add"],
    ["LockBody", { Lock: "x", Lease: 60 }, "Lease", "For"],
    ["SendBody", { Value: 30 }, "Value", "Data"],
    ["CloseBody", { Data: 30 }, "Data", "Value"],
    ["BufferBody", { Bufer: 10 }, "Bufer", "Buffer"],
  ])("%s %j", (name, value, given, right) => {
    const [wrong, ...place] = given.split(" ");
    expect(read(name, value)).toBe(
      `bad_request: ${[JSON.stringify(wrong), ...place].join(" ")} is not a field. Use "${right}".`,
    );
  });
});

test.each<[BodyName, object]>([
  ["PutBody", { ok: true }],
  ["PutBody", { status: "ok" }],
  ["SendBody", { amount: 30 }],
  ["SendBody", { ok: true }],
  ["SendBody", { __proto__: null, constructor: 1 }],
  ["EmptyBody", { amount: 30 }],
  ["LockBody", { seconds: 30 }],
])("no known name: %s %j", (name, value) => {
  expect(read(name, value)).toMatch(/^bad_request: .* no field has this name/);
});

describe("what has no effect", () => {
  const response = {
    ...{ ID: "x", Data: 1, Selects: [], Results: [{ Select: "1", Data: 1 }], Vars: {}, Status: "running", Version: 3 },
    ...{ Lock: "t", LockUntil: 5, Attempt: 1, CreatedAt: 1, UpdatedAt: 1, LastError: "x", LastDetails: { Dta: 1 } },
  };
  test.each<[string, BodyName, object, string]>([
    ["a response that is committed", "PutBody", response, "ID Data Selects Vars Lock"],
    ["a response in a PATCH", "PatchBody", response, "ID Data Vars Lock"],
    ["a response in a heartbeat", "LockBody", response, "Lock"],
    ["a response in a DELETE", "HolderBody", { ...response, Lock: undefined }, ""],
    ["a result of a select", "PutBody", inSelect({ Result: { Selcts: 1 } }), "Selects"],
    ["names of its own", "PutBody", { Data: 1, Note: 1, Tags: [], Type: 1, Date: 1 }, "Data"],
    ["names inside of Data", "PutBody", { Data: { Selcts: 1, data: 1, Data: 1 } }, "Data"],
  ])("%s", (_name, body, value, expected) => {
    expect(read(body, value).replace(/ ignored .*/, "")).toBe(expected);
  });

  test("unknown names are reported once, with their place", () => {
    const value = { ...inCase({ Note: 1 }), Note: 1 };
    expect(
      read("PutBody", {
        ...value,
        Spawn: [
          { ID: "x", Tags: 1 },
          { ID: "y", Tags: 1 },
        ],
      }),
    ).toBe("Selects Spawn ignored Selects.Cases.Note ignored Spawn.Tags ignored Note");
    expect(read("PutBody", response)).not.toContain("ignored");
  });
});

describe("a field with a wrong value", () => {
  test.each<object>([
    { Limit: 5 },
    { If: "paid" },
    { Send: "mail" },
    { Spawn: [{ ID: "a", Limit: 5 }] },
    { Reopn: ["c"] },
    { If: { Lif: 3 } },
    { If: { Status: "done" } },
    { If: { Is: "closed" } },
    { Limit: { Count: "5" } },
    { Free: ["a", 1] },
    { IfEnded: "x" },
  ])("is refused: %j", (value) => expect(read("PutBody", { Data: 1, ...value })).toMatch(/^bad_request/));
});

test("a field that is given twice in different case is refused", () => {
  expect(read("PutBody", { Data: 1, data: 2 })).toMatch(/^bad_json: .*duplicate key "data"/);
});

describe("messages name the field, what it is and what is right", () => {
  test.each<[object, string]>([
    [{ Callback: { Type: "1", URI: "http://x/" } }, 'Callback.Type must be 1. It is "1".'],
    [{ Callback: { Type: 1 } }, "Callback needs URI."],
    [{ Callback: "http://x/" }, "Callback must be an object. It is text."],
    [{ Close: [5] }, "Close[0] must be text or an object. It is a number."],
    [{ Close: [{ chan: "x" }] }, "Close"],
    [{ Selects: {} }, "Selects must be a list. It is an object."],
    [{ Hold: "yes" }, "Hold must be true or false. It is text."],
    [
      { Selects: [{ ID: "1", Cases: [{ Op: "RECV" }] }] },
      'Selects[0].Cases[0].Op must be one of 1, 2, 3, 4, 5, "recv", "send", "time", "default", "take". It is "RECV".',
    ],
  ])("%j", (value, message) => {
    expect(read("PutBody", value).replace("bad_request: ", "")).toBe(message);
  });
});
