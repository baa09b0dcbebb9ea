/**
 * The types of engine-4.js, in the terms of today's engine. Entries and records have only gained optional fields since.
 */
import type { CommandOf } from "../select/command.ts";
import type { Engine } from "../select/machine.ts";
import type { View } from "../select/view.ts";

export type FrozenEngine = Omit<Engine, "holds">;

interface Records extends Pick<View, "get"> {
  range(range: { gte: string; lt: string; limit: number }): Promise<readonly (readonly [string, unknown])[]>;
}

export declare const Machine: new (view: View) => FrozenEngine;

/**
 * Finds the gates, permits and rules for the engine, which converts them but cannot scan records. The caller applies each
 * command before it asks for the next one. The search stores no progress, because a new leader finds what is left.
 */
export declare function conversionOf(store: Records): AsyncGenerator<CommandOf<"convert">>;
