/** The model of a state as a register with a version: the allowed responses to a read, a write and a compare-and-set. */
import type { Call, Model } from "./linearizability.ts";

export interface Register {
  readonly version: number;
  readonly value: string;
}

export type RegisterInput =
  | { readonly op: "read" }
  | { readonly op: "write"; readonly value: string }
  /** Writes only if the register has this version. */
  | { readonly op: "compareAndSet"; readonly version: number; readonly value: string };

/** `is`: the register after the operation; `mismatch`: the register had another version. */
export type RegisterOutput =
  { readonly kind: "is"; readonly version: number; readonly value?: string } | { readonly kind: "mismatch" };

export type RegisterCall = Call<RegisterInput, RegisterOutput>;

/**
 * Each write with an unknown outcome would double the work of the search. But a version has only one value, and `calls`
 * contain most of these values. With them, the model excludes most places for such a write.
 */
export function registerModel(
  initial: Register,
  calls: readonly RegisterCall[],
): Model<Register, RegisterInput, RegisterOutput> {
  const known = new Map(calls.flatMap(seen));
  return {
    initial,
    step(state, input, output) {
      const after = next(state, input);
      if (output === undefined) {
        const fits = after !== undefined && (known.get(after.version) ?? after.value) === after.value;
        return fits ? after : state;
      }
      if (output.kind === "mismatch") return after === undefined ? state : undefined;
      if (after?.version !== output.version) return undefined;
      return output.value === undefined || output.value === after.value ? after : undefined;
    },
    key: ({ version, value }) => `${version} ${value}`,
  };
}

function seen({ input, output }: RegisterCall): [version: number, value: string][] {
  if (output?.kind !== "is") return [];
  const value = input.op === "read" ? output.value : input.value;
  return value === undefined ? [] : [[output.version, value]];
}

/** @returns undefined when the version does not match */
function next(state: Register, input: RegisterInput): Register | undefined {
  if (input.op === "read") return state;
  if (input.op === "compareAndSet" && input.version !== state.version) return undefined;
  return { version: state.version + 1, value: input.value };
}
