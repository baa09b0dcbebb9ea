/**
 * The contents of `embedded.tar.gz` of a release: the runs of one workflow with large values, and the folders around them.
 * The workflow runs with the SDK of 0.4.0 and with later ones.
 */
import { join } from "node:path";
import type * as sdk from "../../../sdk/sdk.ts";

/** It stands for the folder of the site in `endpoint.json`, which has the absolute paths of the stores. */
export const siteMark = "{site}";

export function pathsIn(site: string) {
  return {
    dir: join(site, "embedded"),
    endpointFile: join(site, "embedded/endpoint.json"),
    /** It has the continuous backup, and the large values of all runs but the first. */
    store: `file:${join(site, "store")}`,
    keyFile: join(site, "backup-keys"),
    archive: join(site, "archive"),
    /** Backup files with an open run. The first has its large values inside, and the second in `FILE.values`. */
    backups: [join(site, "whole.slctarc"), join(site, "parted.slctarc")] as const,
  };
}

/** The options allow at most 11 years. */
export const keepTimes = { retentionMs: 4000 * 86_400_000, backupKeep: "4000d", valuesKeep: "4000d" };

/** A value above 256 KiB goes to the store. These repeat themselves, so that the fixture stays small. */
const largeLength = 300_000;

export function largeText(word: string): string {
  return "".padEnd(largeLength, `${word} é世 `);
}

export function largeBytes(word: string): Uint8Array {
  return new Uint8Array(Buffer.alloc(largeLength, Buffer.concat([Buffer.from(word), Buffer.of(0, 255)])));
}

/**
 * A run that waits for `approval` has a large input, two large results of steps, and a large signal that it has not taken yet.
 * @param onStep hears of each step that executes
 */
export function reportOf({ typed, workflow }: Pick<typeof sdk, "typed" | "workflow">, onStep: (name: string) => void) {
  const signals = { approval: typed<string>(), photo: typed<Uint8Array>() };
  return workflow("report", { version: 1, signals }, async (p, draft: string) => {
    const step = <T>(name: string, make: (word: string) => T) =>
      p.step(name, () => {
        onStep(name);
        return make(`${name} of ${p.info.id}`);
      });
    const text = await step("text", largeText);
    const scan = await step("scan", largeBytes);
    const stamp = await step("stamp", () => Uint8Array.of(0, 1, 255));
    p.vars["isReady"] = true;
    const approver = await p.inbox("approval");
    const photo = await p.inbox("photo");
    await step("print", String);
    return { draft, text, scan, stamp, approver, photo };
  });
}

/** The result of the run `id`, which has got its values from {@link largeText} and {@link largeBytes}. */
export function resultOf(id: string, approver: string) {
  return {
    draft: largeText(`draft of ${id}`),
    text: largeText(`text of ${id}`),
    scan: largeBytes(`scan of ${id}`),
    stamp: Uint8Array.of(0, 1, 255),
    approver,
    photo: largeBytes(`photo of ${id}`),
  };
}
