/**
 * Which names count as misspelt.
 */
import { describe, expect, test } from "vitest";
import { nearest } from "../../../protocol/near.ts";

const state = ["Data", "Vars", "Callback", "Selects", "ID", "Lock", "Hold", "Cancel", "Make", "Close", "Spawn"];
const parts = [
  "Cases",
  "Choice",
  "Op",
  "Chan",
  "At",
  "After",
  "NotBefore",
  "Buffer",
  "Value",
  "Type",
  "URI",
  "Details",
];
const known = [...state, "Strict", "Add", "For", "Reason", ...parts];
const parameters = ["prefix", "wait", "max", "lease", "until", "after", "status", "chan", "cursor", "limit", "force"];

describe("a misspelt name", () => {
  test.each([
    ["Selcts", "Selects"],
    ["Slects", "Selects"],
    ["Select", "Selects"],
    ["select", "Selects"],
    ["Seelcts", "Selects"],
    ["eSlects", "Selects"],
    ["Dta", "Data"],
    ["Daat", "Data"],
    ["Datas", "Data"],
    ["Dats", "Data"],
    ["Chann", "Chan"],
    ["Cahn", "Chan"],
    ["Case", "Cases"],
    ["Choise", "Choice"],
    ["not_before", "NotBefore"],
    ["NotBfore", "NotBefore"],
    ["Calbak", "Callback"],
    ["Call-Back", "Callback"],
    ["UIR", "URI"],
    ["Fro", "For"],
    ["Bufer", "Buffer"],
    ["Detials", "Details"],
  ])("%s is %s", (given, right) => {
    expect(nearest(given, known)).toBe(right);
  });

  test.each([
    ["prefx", "prefix"],
    ["Perfix", "prefix"],
    ["prefix[]", "prefix"],
    ["wiat", "wait"],
    ["mxa", "max"],
    ["curser", "cursor"],
  ])("parameter %s is %s", (given, right) => {
    expect(nearest(given, parameters)).toBe(right);
  });
});

describe("a name of its own", () => {
  const people = ["Note", "Notes", "Tags", "Meta", "Name", "Title", "Date", "Owner", "User", "Kind", "Labels"];
  const terms = ["Trace", "TraceID", "Span", "Schema", "$schema", "Cost", "Total", "Old", "Cars", "Clock", "Fallback"];
  const more = [
    "State",
    "Step",
    "Count",
    "Code",
    "Chat",
    "Chain",
    "Created",
    "Priority",
    "Comment",
    "Source",
    "Region",
  ];
  test.each([...people, ...terms, ...more])("%s", (name) => {
    expect(nearest(name, known)).toBeUndefined();
  });

  test.each(["_", "t", "ts", "v", "utm_source", "pretty", "format", "token", "sort", "order", "page"])(
    "parameter %s",
    (name) => {
      expect(nearest(name, parameters)).toBeUndefined();
    },
  );
});
