/**
 * A window of a program: the batch or the debounce `edits`, and the workflow `index` that gets its events.
 */
import type { Program, WindowKind } from "../case.ts";
import type { Build } from "./types.ts";

interface Edit {
  readonly n: number;
}

export function windowKindOf({ window, swapsWindow }: Program, version: number): WindowKind | undefined {
  if (!swapsWindow || version === 1) return window;
  return window === "batch" ? "debounce" : "batch";
}

/** The window of this version, and the targets of all versions so far, because an open window keeps its target. */
export function windowWorkflowsOf(build: Build) {
  if (build.program.window === undefined) return [];
  const targets = Array.from({ length: build.version }, (_, at) => indexOf({ ...build, version: at + 1 }));
  return [editsOf(build), ...targets];
}

function indexOf({ sdk, program, version, outside }: Build) {
  const wantsList = windowKindOf(program, version) === "batch";
  return sdk.workflow<Edit | Edit[]>("index", { version }, (p, input) =>
    p.step("index", ({ idempotencyKey }) => {
      const events = [input].flat().map(({ n }) => n);
      const hasShape = Array.isArray(input) === wantsList;
      outside.report({ is: "handled", events, hasShape, key: idempotencyKey }, p.info.id, p.info.id);
    }),
  );
}

export function editsOf(build: Build) {
  const { sdk, program, version } = build;
  const times = { quiet: "30s", maxWait: "2m" } as const;
  if (windowKindOf(program, version) === "debounce") return sdk.debounce<Edit>("edits", indexOf(build), times);
  return sdk.batch<Edit>("edits", indexOf(build), { ...times, maxSize: 3 });
}
