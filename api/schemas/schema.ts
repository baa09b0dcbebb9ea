/**
 * JSON schemas that know the type of their values, for bodies.ts.
 */

/** A JSON schema. `T` is the type of the values that it allows. */
export interface Schema<T = unknown> {
  readonly [keyword: string]: unknown;
  /** This property is never set. It only carries the type. */
  readonly "~type"?: () => T;
}

/** The type of the values that a schema allows. */
export type Static<S extends Schema> = S extends Schema<infer T> ? T : never;

/** Marks a field that may be missing. The mark is a symbol, so it is not a keyword and does not appear in the JSON. */
const optional = Symbol("optional");

/** A field that may be missing. */
export interface OptionalSchema<T = unknown> extends Schema<T> {
  readonly [optional]: true;
}

type Properties = Readonly<Record<string, Schema>>;
type Optionals<M> = { [Name in keyof M]: M[Name] extends OptionalSchema ? Name : never }[keyof M];
type Required<M extends Properties> = { readonly [Name in Exclude<keyof M, Optionals<M>>]: Static<M[Name]> };
type ObjectOf<M extends Properties> = Required<M> & { readonly [Name in Optionals<M>]?: Static<M[Name]> };

export interface ObjectSchema<M extends Properties> extends Schema<{ [Name in keyof ObjectOf<M>]: ObjectOf<M>[Name] }> {
  readonly properties: M;
}

/** Further keywords, such as `description`. */
type Keywords = Readonly<Record<string, unknown>>;

/** The compiler cannot check that the keywords allow just this type. */
function trusted<T>(keywords: Keywords = {}): Schema<T> {
  return keywords;
}

function optionally<T>(schema: Schema<T>): OptionalSchema<T> {
  return { ...schema, [optional]: true };
}

function object<M extends Properties>(properties: M, keywords: Keywords = {}): ObjectSchema<M> {
  const required = Object.keys(properties).filter((name) => !(optional in (properties[name] as Schema)));
  return { type: "object", ...(required.length > 0 && { required }), properties, ...keywords };
}

export const Type = {
  String: (keywords?: Keywords) => trusted<string>({ type: "string", ...keywords }),
  Boolean: (keywords?: Keywords) => trusted<boolean>({ type: "boolean", ...keywords }),
  Null: (keywords?: Keywords) => trusted<null>({ type: "null", ...keywords }),
  Unknown: trusted<unknown>,
  Unsafe: trusted,
  Optional: optionally,
  Object: object,
  Enum: <const V extends string | number>(values: readonly V[], keywords?: Keywords) =>
    trusted<V>({ enum: values, ...keywords }),
  Union: <S extends Schema>(schemas: readonly S[], keywords?: Keywords) =>
    trusted<Static<S>>({ anyOf: schemas, ...keywords }),
};
