/** The types of request bodies say the same as their schemas. The compiler checks it. */
import { expectTypeOf, test } from "vitest";
import type { BodyOf, bodySchemas } from "../../api/schemas/bodies.js";
import type * as requests from "../../protocol/requests.js";
import type { Schema, Static } from "../../api/schemas/schema.js";
import type * as runs from "../../protocol/runs.js";

interface Bodies {
  Case: requests.CaseBody;
  Select: requests.SelectBody;
  Callback: requests.CallbackBody;
  Make: requests.MakeBody;
  CloseItem: requests.CloseItem;
  If: requests.IfBody;
  SendItem: requests.SendItem;
  Bound: requests.BoundBody;
  Limit: requests.LimitBody;
  Need: requests.NeedBody;
  Rest: requests.RestBody;
  Journal: requests.JournalBody;
  Spawn: requests.SpawnBody;
  PutBody: requests.PutBody<unknown>;
  PatchBody: requests.PatchBody;
}

type Flat<T> = { readonly [Name in keyof T]: T[Name] };
type Same<A, B> = (<T>() => T extends Flat<A> ? 1 : 2) extends <T>() => T extends Flat<B> ? 1 : 2 ? true : false;
/** The names whose type differs from the schema. */
type Different<Types, Schemas> = {
  [Name in keyof Types]: Name extends keyof Schemas
    ? Schemas[Name] extends Schema
      ? Same<Types[Name], Static<Schemas[Name]>> extends true
        ? never
        : Name
      : Name
    : Name;
}[keyof Types];

test("types and schemas agree", () => {
  expectTypeOf<Different<Bodies, typeof bodySchemas>>().toBeNever();
  // These schemas also take null, and numbers for versions.
  expectTypeOf<keyof runs.StartBody>().toEqualTypeOf<keyof BodyOf<"StartBody">>();
  expectTypeOf<keyof runs.TellBody>().toEqualTypeOf<keyof BodyOf<"TellBody">>();
  expectTypeOf<runs.StartBody>().toExtend<BodyOf<"StartBody">>();
});
