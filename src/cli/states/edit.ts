/**
 * `slct state edit`: a state as a file in the editor of the user.
 *
 * What the user saves is stored in one step, and only if the state has not changed since it was read.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SelectOut, StateOut } from "../../../sdk/client.ts";
import { statePath } from "../../../protocol/http/paths.ts";
import { onSignal } from "../../node/signals.ts";
import { isPassing, Unfinished, UsageError } from "../errors.ts";
import { readText } from "../input/input.ts";
import { valueOf, writeJson } from "../output/json.ts";
import type { Shell } from "../shell.ts";

const fields = ["Data", "Vars", "Callback", "AttemptsMax", "Labels", "Priority"] as const;
const shown = [...fields, "Selects"] as const;
type Edited = Pick<StateOut, (typeof shown)[number]>;

export async function editState(shell: Shell, id: string): Promise<void> {
  const state = (await shell.call("GET", statePath(id))) as unknown as StateOut;
  const file = join(mkdtempSync(join(tmpdir(), "slct-")), "state.json");
  const before = writeJson(Object.fromEntries(shown.map((name) => [name, state[name]])), 2);
  writeFileSync(file, `${before}\n`);
  try {
    await openEditor(file);
    const after = readText(file, { fatal: true });
    if (after !== before) await store(shell, state, readEdited(after));
  } catch (error) {
    throw new Unfinished(
      error,
      `${isPassing(error) ? "It may not be" : "Nothing was"} stored. Your text is in ${file}`,
    );
  }
  rmSync(join(file, ".."), { recursive: true });
}

/** A field that is left out is removed, so a misspelt one must not pass. */
function readEdited(text: string): Edited {
  const edited = valueOf(text) as unknown as Edited | null;
  if (!edited || !Array.isArray(edited.Selects)) throw new UsageError("a state needs the list Selects");
  const other = Object.keys(edited).find((name) => !shown.some((one) => one === name));
  if (other !== undefined) throw new UsageError(`${other} is not one of ${shown.join(", ")}`);
  return edited;
}

/** Ctrl-C belongs to the editor meanwhile. */
async function openEditor(file: string): Promise<void> {
  const isWindows = process.platform === "win32";
  const editor = process.env["VISUAL"] || process.env["EDITOR"] || (isWindows ? "notepad" : "vi");
  const before = onSignal(() => undefined);
  // A path on Windows cannot have a quote.
  const child = isWindows
    ? spawn(`${editor} "${file}"`, { stdio: "inherit", shell: true })
    : spawn("sh", ["-c", `${editor} "$0"`, file], { stdio: "inherit" });
  const [code] = (await once(child, "exit")) as [number | null];
  onSignal(before);
  if (code !== 0) throw new UsageError(`the editor has failed: ${editor}`, "Name another one: EDITOR=nano slct …");
}

/** `Hold` leaves the results in the state for the next worker. */
async function store({ call }: Shell, { ID, Version, Selects }: StateOut, edited: Edited): Promise<void> {
  const without = (some: readonly SelectOut[], others: readonly SelectOut[]) =>
    some.filter((one) => !others.some((other) => writeJson(one) === writeJson(other)));
  const Cancel = without(Selects, edited.Selects).map((select) => select.ID);
  const Add = without(edited.Selects, Selects);
  const changed = Add.find((select) => Cancel.includes(select.ID));
  if (changed) throw new UsageError(`select ${changed.ID} has changed`, "Give the changed one another ID.");
  const values = Object.fromEntries(fields.map((name) => [name, edited[name] ?? null]));
  const path = statePath(ID);
  const lease = await call("POST", `${path}/lock`, { ifVersion: Version, body: { Paused: true } });
  const { Lock } = lease as { readonly Lock: string };
  try {
    await call("PATCH", path, { body: { ...values, Cancel, Add, Lock, Hold: true } });
  } finally {
    await call("DELETE", `${path}/lock`, { lock: Lock });
  }
}
