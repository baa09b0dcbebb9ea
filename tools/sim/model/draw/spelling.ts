/**
 * How a client writes a request: a select that is sent again, and the digest of a body.
 */
import type { CaseSpec, Select, SelectSpec } from "../../../../select/types.ts";

export const optional = <K extends string, V>(key: K, value: V | undefined): { readonly [key in K]?: V } =>
  (value === undefined ? {} : { [key]: value }) as { readonly [key in K]?: V };

/** `select` as a client would send it again. `asReturned`: with times as the service returns them. */
export function respell(select: Pick<Select, "id" | "choice" | "cases">, asResponded: boolean): SelectSpec {
  const cases = select.cases.map((one): CaseSpec => {
    if (one.op !== "time") return one;
    const { form, deadlineMs } = one;
    if (form.kind !== "after") return { op: "time", form, deadlineMs };
    return asResponded ? { op: "time", form: { kind: "at" }, deadlineMs } : { op: "time", form };
  });
  return { id: select.id, choice: select.choice, cases };
}

/** Equal bodies have equal digests. The lock, the Request-Id and If-Match do not belong to the body. */
export function digestOf(body: object): string {
  const skipped = ["lock", "requestId", "ifVersion", "wait", "digest"];
  return JSON.stringify(body, (key, value: unknown) => {
    if (skipped.includes(key)) return undefined;
    return value instanceof Uint8Array ? Buffer.from(value).toString() : value;
  });
}
