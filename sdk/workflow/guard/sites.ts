/**
 * Finds the line of the user's code that has asked for an operation.
 */
import { lineIn } from "../../values/frames.ts";

/** Where the current operation was made. An `await` starts it later, from a stack without the user's code. */
let origin: Site | undefined;

export function withOrigin<T>(made: Site, run: () => T): T {
  const before = origin;
  origin = made;
  try {
    return run();
  } finally {
    origin = before;
  }
}

/** The stack of the code that asks for an operation. */
export function callSite(): Site {
  return origin ?? new Error();
}

/** A stack, or the line that code in another program has named. */
export type Site = { readonly stack?: string | undefined; readonly place?: string | undefined };
type StepSite = Site & { readonly source: string };

/**
 * The sites of steps, by workflow and label. Only the text of a stack is kept, because an error would keep its run in
 * memory.
 */
const stepSites = new WeakMap<object, Map<string, StepSite>>();
/** The most sites for each workflow. The names of steps may contain IDs, so their number has no other limit. */
const stepSitesMax = 100;

/**
 * Like {@link callSite}, but cached, because a stack is the most expensive part of a step. Steps with the same name and
 * code get the site of the first one.
 */
export function stepSite(workflow: object, label: string, code: unknown): Site {
  if (origin) return origin;
  const sites = stepSites.get(workflow) ?? new Map<string, StepSite>();
  const known = sites.get(label);
  const source = String(code);
  if (known?.source === source) return known;
  const site = callSite();
  if (known === undefined && sites.size < stepSitesMax)
    stepSites.set(workflow, sites.set(label, { source, stack: site.stack }));
  return site;
}

/** The line of user code that called the SDK. */
export function sourceLineOf({ stack, place }: Site): string {
  return place ?? lineIn(stack) ?? "an unknown place";
}
