/**
 * `slct state edit`: a state as a file in the editor of the user.
 *
 * What the user saves is stored in one step, and only if the state has not changed since it was read.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SelectOut, StateOut } from "../sdk/client.js";
import { statePath } from "../sdk/client/states.js";
import { onSignal } from "../src/signals.js";
import { Unfinished, UsageError } from "./errors.js";
import { valueOf, writeJson } from "./json.js";
import type { Shell } from "./shell.js";

type Edited = Pick<StateOut, "Data" | "Vars" | "Callback" | "AttemptsMax" | "Labels" | "Priority" | "Selects">;

export async function editState(shell: Shell, id: string): Promise<void> {
  const state = (await shell.call("GET", statePath(id))) as unknown as StateOut;
  const { Data, Vars, Callback, AttemptsMax, Labels, Priority, Selects } = state;
  const file = join(mkdtempSync(join(tmpdir(), "slct-")), "state.json");
  const before = `${writeJson({ Data, Vars, Callback, AttemptsMax, Labels, Priority, Selects }, 2)}\n`;
  writeFileSync(file, before);
  try {
    await openEditor(file);
    const after = readFileSync(file, "utf8");
    if (after !== before) await store(shell, state, valueOf(after) as unknown as Edited);
  } catch (error) {
    throw new Unfinished(error, `Nothing was stored. Your text is in ${file}`);
  }
  rmSync(join(file, ".."), { recursive: true });
}

/** Ctrl-C belongs to the editor meanwhile. */
async function openEditor(file: string): Promise<void> {
  const editor = process.env["VISUAL"] || process.env["EDITOR"] || "vi";
  const before = onSignal(() => undefined);
  const [code] = (await once(spawn("sh", ["-c", `${editor} "$0"`, file], { stdio: "inherit" }), "exit")) as [
    number | null,
  ];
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
  const { Data = null, Vars = null, Callback = null, AttemptsMax = null, Labels = null, Priority = null } = edited;
  const path = statePath(ID);
  const lease = await call("POST", `${path}/lock`, { ifVersion: Version, body: { Paused: true } });
  const { Lock } = lease as { readonly Lock: string };
  try {
    await call("PATCH", path, {
      body: { Data, Vars, Callback, AttemptsMax, Labels, Priority, Cancel, Add, Lock, Hold: true },
    });
  } finally {
    await call("DELETE", `${path}/lock`, { lock: Lock });
  }
}
