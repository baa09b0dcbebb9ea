/** Reads and writes the file with the recorded runs of a release. */
import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import type { Relay, Story, World } from "../../sdk/takeover/relay.ts";

/** The cluster version that the nodes of each release have. */
export const clusterVersions = { "0.1.0": 1, "0.2.0": 2, "0.3.0": 2, "0.4.0": 3, "0.5.0": 4 } as const;
export type Release = keyof typeof clusterVersions;

/** A cluster whose worker has died, after its rise to the oldest cluster version that nodes serve. */
export interface Moment {
  readonly nowMs: number;
  readonly index: number;
  readonly records: readonly (readonly [key: string, value: unknown])[];
  readonly world: World;
}

/** The moments of each story, by its name. */
export type Fixture<M = Moment> = Record<string, readonly M[]>;

export type FixtureName = Release | "guarded" | "repairs" | "step-vars" | "unchecked-code";

const fileOf = (name: FixtureName) => new URL(`${name}.json.br`, import.meta.url);

export interface RecordedStory extends Story {
  /** The first and the last release that have recorded it. */
  readonly since?: Release;
  readonly until?: Release;
  /** How long the recording continues after the last act. Default: 5 minutes. */
  readonly lasts?: string;
  /** Which moments are kept. Default: all. */
  readonly keeps?: "last" | "steps";
  /** How the workers of the recording leave. */
  readonly relay?: Relay;
  readonly needsAi?: true;
  /** Workers of the previous release and of today take turns at it, as they do at the stories of takeovers. */
  readonly isHandedOver?: true;
}

export function readFixture<M = Moment>(name: FixtureName): Fixture<M> {
  return JSON.parse(brotliDecompressSync(readFileSync(fileOf(name))).toString(), revived) as Fixture<M>;
}

export function writeFixture(name: FixtureName, fixture: Fixture<object>): void {
  const params = { [constants.BROTLI_PARAM_LGWIN]: 24, [constants.BROTLI_PARAM_QUALITY]: 9 };
  writeFileSync(fileOf(name), brotliCompressSync(JSON.stringify(fixture, replaced), { params }));
}

/** Most bytes are JSON. As Latin-1 they stay readable, and compress well. */
function replaced(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const given = this[key];
  if (given instanceof Uint8Array) return { $bytes: Buffer.from(given).toString("latin1") };
  return typeof given === "number" && !Number.isFinite(given) ? { $number: String(given) } : value;
}

function revived(_: string, value: unknown): unknown {
  const { $bytes, $number } = (value ?? {}) as { $bytes?: string; $number?: string };
  if ($bytes !== undefined) return new Uint8Array(Buffer.from($bytes, "latin1"));
  return $number === undefined ? value : Number($number);
}
