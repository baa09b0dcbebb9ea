/**
 * `slct schedule`: lists schedules, starts their runs by hand, and pauses or removes them. Programs create them.
 */
import type { Command } from "@commander-js/extra-typings";
import { prefixOf, scheduleName } from "../../../protocol/names.ts";
import { nearest } from "../../../protocol/near.ts";
import { SlctError } from "../../../sdk/client.ts";
import type { Schedules, ScheduleView } from "../../../sdk/schedules.ts";
import { ignoring } from "../../../sdk/values/errors.ts";
import { instant } from "../input/arguments.ts";
import { noteOf } from "../errors.ts";
import { confirm } from "../input/input.ts";
import type { Columns } from "../output/output.ts";
import { skippedText } from "../../../runs/views/change-text.ts";
import { scheduleIn, scheduleTexts } from "../../../runs/views/schedules.ts";
import { act, show, type Shell } from "../shell.ts";
import { aligned } from "../output/text.ts";

const changes = {
  pause: { done: "paused", field: "Paused" },
  resume: { done: "resumed", field: "Resumed" },
  remove: { done: "removed", field: "Removed" },
} as const;

export function addSchedules(program: Command): void {
  const schedule = program.command("schedule").description("list, trigger, pause and resume schedules");
  schedule
    .command("ls")
    .description("list schedules, with their next time and their last run")
    .option("-w, --watch", "keep running, and show changes")
    .action(act((shell, { watch }) => show(shell, watch, () => readList(shell))));
  schedule
    .command("show <name>")
    .description("show a schedule, with its options and its skipped and missed runs")
    .option("-w, --watch", "keep running, and show changes")
    .action(act((shell, name, { watch }) => show(shell, watch, () => readOne(shell, name))));
  schedule
    .command("trigger <name>")
    .description("start a run now, and print its ID. The exit code is 1 if the option `overlap` skips the run")
    .option(
      "--at <time>",
      "start the missing run of this earlier time of the schedule, such as 2027-01-01T02:00Z",
      instant,
    )
    .action(act((shell, name, { at }) => trigger(shell, name, at)));
  schedule
    .command("pause <name>")
    .description("start no more runs until the schedule is resumed")
    .action(act((shell, name) => change(shell, name, "pause")));
  schedule
    .command("resume <name>")
    .description("continue a paused schedule at its next time")
    .action(act((shell, name) => change(shell, name, "resume")));
  schedule
    .command("rm <name>")
    .description("remove a schedule until a program sets it again. Runs that have started continue")
    .option("-y, --yes", "do not ask for confirmation")
    .action(
      act(async (shell, name, { yes }) => {
        if (!yes && !(await confirm(`Remove the schedule ${name}?`, shell.invocation))) return 1;
        return change(shell, name, "remove");
      }),
    );
}

/** Loads the code of schedules only when it is needed, because it would slow down the start of every command. */
async function schedulesOf({ client }: Shell): Promise<Schedules> {
  return (await import("../../../sdk/schedules.ts")).schedules(client);
}

async function readAll(shell: Shell): Promise<ScheduleView[]> {
  const all: ScheduleView[] = [];
  for await (const one of (await schedulesOf(shell)).list()) all.push(one);
  return all;
}

/** Reads a schedule. That needs no worker, so a wrong name fails at once. @throws SlctError `not_found` */
async function find(shell: Shell, name: string): Promise<ScheduleView> {
  const reading = shell.client.getState(prefixOf(scheduleName) + name, { journal: false });
  const state = await reading.catch(ignoring("not_found", "bad_id"));
  const found = state && scheduleIn<ScheduleView>(state);
  if (found) return found;
  const meant = nearest(name, (await readAll(shell)).map(nameOf));
  const advice = meant === undefined ? "" : ` Did you mean ${meant}?`;
  throw new SlctError("not_found", `There is no schedule ${name}.${advice}`, { status: 404 });
}

async function trigger(shell: Shell, name: string, at: number | undefined): Promise<number | void> {
  const { overlap } = await find(shell, name);
  const id = await (await schedulesOf(shell)).trigger(name, { at });
  if (id !== undefined) return shell.out.done({ Name: name, ID: id }, id);
  if (shell.out.format === "json") await shell.out.json({ Name: name, Skipped: true });
  shell.out.warn(noteOf(skippedText(name, overlap), `See its last run: ${shell.suggest("schedule show", name)}`));
  return 1;
}

async function change(shell: Shell, name: string, verb: keyof typeof changes): Promise<void> {
  const { done, field } = changes[verb];
  await find(shell, name);
  await (await schedulesOf(shell))[verb](name);
  await shell.out.done({ Name: name, [field]: true }, name, `${name} is ${done}`);
}

const nameOf = ({ name }: ScheduleView): string => name;

const columns = {
  NAME: nameOf,
  WORKFLOW: ({ process: workflow }) => workflow,
  WHEN: scheduleTexts.when,
  NEXT: ({ paused, next = "never" }) => (paused ? "paused" : next),
  "LAST RUN": ({ last = "" }) => last,
} satisfies Columns<ScheduleView>;

async function readList(shell: Shell): Promise<string> {
  return shell.out.list(await readAll(shell), columns, nameOf) || (shell.out.format === "table" ? "None.\n" : "");
}

async function readOne(shell: Shell, name: string): Promise<string> {
  const view = await find(shell, name);
  if (shell.out.format !== "table") return shell.out.list([view], columns, nameOf);
  const fields = {
    Schedule: name,
    Workflow: view.process,
    When: columns.WHEN(view),
    Options: scheduleTexts.options(view),
    Labels: scheduleTexts.labels(view),
    Next: columns.NEXT(view),
    "Last run": view.last,
    Skipped: view.skippedRuns && `${view.skippedRuns}, last at ${view.lastSkipped}`,
    Missed: view.missedRuns && `${view.missedRuns}, last at ${view.lastMissed}`,
  };
  const rows = Object.entries(fields).flatMap(([title, text]) => (text ? [[title, text]] : []));
  return `${aligned(rows).join("\n")}\n`;
}
