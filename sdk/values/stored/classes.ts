/**
 * The classes of a program that have a form of their own, and the rule for all others.
 */

/** How the instances of a class are stored. */
export interface ClassForm<T, Written = unknown> {
  /** The name is stored with each value, so it must never change. A Python program can register the same name. */
  readonly name: string;
  /** Gives any value that can be stored. Readers that have not registered the class get that value. */
  readonly write: (value: T) => Written;
  /** Makes an instance from what `write` has given. It executes in each replay, so it must have no effects. */
  readonly read: (written: Written) => T;
}

interface Registry {
  readonly byPrototype: WeakMap<object, ClassForm<unknown>>;
  readonly byName: Map<string, ClassForm<unknown> & { readonly className: string }>;
}

/** `import` and `require` load a copy of the SDK each, and both must know the same classes. */
export const registry = ((globalThis as Record<symbol, unknown>)[Symbol.for("slct.forms")] ??= {
  byPrototype: new WeakMap(),
  byName: new Map(),
}) as Registry;

/**
 * Lets the instances of a class keep their type wherever a value is stored. Call it before you start a worker or call a
 * client.
 * ```ts
 * registerForm(Money, { name: "money", write: (money) => money.cents, read: (cents) => new Money(cents) });
 * ```
 * @throws TypeError if a part of `form` is missing, or if another class has its name
 * @see docs/sdk/values.md#your-own-classes
 */
export function registerForm<T extends object, Written>(
  type: { readonly prototype: T; readonly name: string },
  form: ClassForm<T, Written>,
): void {
  const { name, write, read } = form as ClassForm<unknown>;
  const isComplete =
    typeof name === "string" && name !== "" && typeof write === "function" && typeof read === "function";
  if (typeof type !== "function" || !isComplete)
    throw new TypeError("registerForm takes a class, and an object with `name`, `write` and `read`");
  const { prototype, name: className } = type as { readonly prototype: T; readonly name: string };
  // A development server evaluates a module again, and so registers a new class of the same name.
  const other = registry.byName.get(name)?.className ?? className;
  if (other !== className) throw new TypeError(`registerForm: the class ${other} has the name "${name}" already`);
  registry.byPrototype.set(prototype, { name, write, read });
  registry.byName.set(name, { name, write, read, className });
}

/**
 * Tells the compiler which classes have a form.
 * ```ts
 * declare module "slct/sdk" { interface RegisteredClasses { money: Money } }
 * ```
 */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type -- programs add the members
export interface RegisteredClasses {}

type Whole = Date | Url | Uint8Array | ArrayBuffer | Error | RegisteredClasses[keyof RegisteredClasses];
/** A program may lack the types of the platform. */
type Url = typeof globalThis extends { URL: { prototype: infer Instance } } ? Instance : never;
type Primitive = string | number | boolean | bigint | symbol | null | undefined | void;
type Method = (...parameters: never[]) => unknown;
/** This ends the recursion for the types of plain data, which may refer to themselves. */
type Data = Primitive | Whole | readonly Data[] | { readonly [name: string]: Data };

/** What a reader gets for a `T`. An instance of a class without a form is the result of its `toJSON`, or its fields. */
export type Restored<T> = unknown extends T
  ? T
  : T extends Data
    ? T
    : T extends { toJSON(): infer Written }
      ? Restored<Written>
      : T extends ReadonlyMap<infer Key, infer Value>
        ? Map<Restored<Key>, Restored<Value>>
        : T extends ReadonlySet<infer Item>
          ? Set<Restored<Item>>
          : T extends readonly unknown[]
            ? { [At in keyof T]: Restored<T[At]> }
            : { [Name in keyof T as IsMethod<T[Name]> extends true ? never : Name]: Restored<T[Name]> };

type IsMethod<T> = 0 extends 1 & T
  ? false
  : [T] extends [undefined]
    ? false
    : NonNullable<T> extends Method
      ? true
      : false;

/** The errors that come back with their class. Any other one is an `Error` with its name. The SDK adds its own two. */
export const errorClasses = new Map<string, { readonly prototype: object }>(
  [TypeError, RangeError, SyntaxError, ReferenceError, EvalError, URIError, AggregateError].map((one) => [
    one.name,
    one,
  ]),
);

const hiddenStates = new WeakMap<object, boolean>();

/** Whether the fields of an instance are not all that its users can read: its class has private fields or getters. */
export function hasHiddenState(prototype: object | null): boolean {
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  const known = hiddenStates.get(prototype);
  if (known !== undefined) return known;
  const members = Object.getOwnPropertyDescriptors(prototype);
  const type: unknown = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
  const hasPrivate = typeof type === "function" && /\bthis\.#/.test(Function.prototype.toString.call(type));
  const hasGetter = Object.values(members).some((member) => "get" in member);
  const isHidden = hasPrivate || hasGetter || hasHiddenState(Object.getPrototypeOf(prototype) as object | null);
  hiddenStates.set(prototype, isHidden);
  return isHidden;
}

/** Whether this is an object of JSON, also one from another realm, as under Jest. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return false;
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** The built-in kind of an object, such as `Map`. Jest has classes of its own, so `instanceof` would miss those of Node.js. */
export function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}
