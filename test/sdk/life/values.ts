/**
 * The values that limits must have, with their history. A value comes from the key, else from the operator, else from the
 * highest version of the code.
 */
import { allLimits, limitId, type Limit, type SetLimit, type Setting } from "./story.js";

interface Entry {
  readonly fromMs: number;
  readonly declared: number;
  readonly operator?: number | undefined;
  readonly tenants: Readonly<Record<string, number | undefined>>;
}

/** A limit, or the part of it that one tenant has. */
export interface Slot {
  readonly limit: Limit;
  readonly tenant: string | undefined;
}

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export class Values {
  readonly #histories = new Map<string, Entry[]>();

  constructor(setting: Setting) {
    for (const limit of allLimits(setting))
      this.#histories.set(limitId(limit), [{ fromMs: -Infinity, declared: limit.value, tenants: {} }]);
  }

  /** A changed value in the code replaces that of the operator, unless the operator has stopped the limit. */
  declare(id: string, declared: number, nowMs: number): void {
    this.#change(id, nowMs, (last) => {
      const isKept = declared === last.declared || last.operator === 0;
      return { declared, operator: isKept ? last.operator : undefined };
    });
  }

  set({ limit, value, tenant }: SetLimit, nowMs: number): void {
    this.#change(limit, nowMs, ({ tenants }) =>
      tenant === undefined
        ? { operator: value ?? undefined }
        : { tenants: { ...tenants, [tenant]: value ?? undefined } },
    );
  }

  /** Whether the operator has stopped the limit for all keys. */
  isStopped(id: string): boolean {
    return this.#histories.get(id)?.at(-1)?.operator === 0;
  }

  /** The changes that remove all values of the operator. */
  resets(): SetLimit[] {
    return [...this.#histories].flatMap(([limit, history]) => {
      const { operator, tenants } = history.at(-1) as Entry;
      const reset = { kind: "set limit", limit, value: null } as const;
      const own = Object.keys(tenants).filter((tenant) => tenants[tenant] !== undefined);
      return [...(operator === undefined ? [] : [reset]), ...own.map((tenant) => ({ ...reset, tenant }))];
    });
  }

  /** All values that the slot has had in this time. */
  during({ limit, tenant }: Slot, { fromMs, toMs }: Span): number[] {
    const history = this.#histories.get(limitId(limit)) ?? [];
    return history
      .filter((entry, at) => entry.fromMs <= toMs && (history[at + 1]?.fromMs ?? Infinity) >= fromMs)
      .map(({ declared, operator, tenants }) => tenants[tenant ?? ""] ?? operator ?? declared);
  }

  #change(id: string, fromMs: number, change: (last: Entry) => Partial<Entry>): void {
    const history = this.#histories.get(id);
    const last = history?.at(-1);
    if (last) history?.push({ ...last, ...change(last), fromMs });
  }
}
