/**
 * `slct limit`: lists the limits of definitions and of takes, and changes them while runs wait.
 */
import { Option, type Command } from "@commander-js/extra-typings";
import type { LimitKind } from "../../../protocol/frozen/limits.ts";
import { limitKinds, type LimitOut } from "../../../protocol/limits.ts";
import { limitRows, limitTexts, type LimitRow } from "../../../runs/views/limits.ts";
import type { LimitValues } from "../../../sdk/client/runs/limits.ts";
import { key } from "../input/arguments.ts";
import { UsageError } from "../errors.ts";
import type { Columns } from "../output/output.ts";
import { act, show, type Shell } from "../shell.ts";

type Choice = Pick<LimitValues, "key" | "keyed">;
type Values = { readonly [Kind in LimitKind]?: string | null };

export function addLimits(program: Command): void {
  const limit = program.command("limit").description("list and change limits of concurrency and rate");
  const changing = <Usage extends string>(usage: Usage, text: string) =>
    limit
      .command(usage)
      .description(`${text}. The name is that of a workflow, a shared limit or a limit for takes, or queue:activity`)
      .option("--key <key>", "only for this key, such as one tenant", key)
      .addOption(
        new Option("--keyed", "if there is a limit for each key and one for all keys, choose the first").conflicts(
          "key",
        ),
      );
  limit
    .command("ls")
    .description("list the limits of workflows, activities and takes, with their values and how many wait")
    .option("-w, --watch", "keep running, and show changes")
    .action(act((shell, { watch }) => show(shell, watch, () => readLimits(shell))));
  changing("set <name> [value]", "change a limit at once, even for runs that wait")
    .option("--concurrency <n>", "how many may run at once; 0 stops all starts, and `none` lifts the limit")
    .option("--rate <rate>", "how many may start in a period, such as 5/s or 100/15m; `none` lifts the limit")
    .action(
      act(async (shell, name, value, options) => {
        await change(shell, name, { ...options, ...(await bareValue(shell, name, value, options)) });
      }),
    );
  changing("reset <name>", "give a limit the value of its definition again")
    .option("--concurrency", "reset only the concurrency")
    .option("--rate", "reset only the rate")
    .option("--hold", "end only the hold that a step has set, for example after a 429")
    .action(
      act(async (shell, name, { concurrency, rate, hold, ...choice }) => {
        const given = limitKinds.filter((kind) => ({ concurrency, rate })[kind]);
        const kinds = given.length > 0 || hold ? given : await kindsOf(shell, name, choice, true);
        await change(shell, name, { ...forKinds(kinds, null), ...(hold && { hold: null }), ...choice });
      }),
    );
}

const forKinds = (kinds: readonly LimitKind[], value: string | null): Values =>
  Object.fromEntries(kinds.map((kind) => [kind, value]));

/** A bare value tells its kind by its form, and `none` is for all kinds. */
async function bareValue(shell: Shell, name: string, value: string | undefined, given: LimitValues): Promise<Values> {
  const hasFlags = limitKinds.some((kind) => given[kind] !== undefined);
  if (hasFlags === (value !== undefined))
    throw new UsageError(
      hasFlags ? "give a value or the flags --concurrency and --rate, not both" : "the value is missing",
      `Write ${shell.suggest("limit set", name, "10")}, or a rate such as 5/s`,
    );
  if (value === undefined) return {};
  if (value === "none") return forKinds(await kindsOf(shell, name, given), value);
  return forKinds([value.includes("/") ? "rate" : "concurrency"], value);
}

/**
 * Finds the kinds of the limit with this name. If there is no such limit it returns one kind, so that the node refuses
 * the change with its own reason. @param isReset a limit that the code no longer has counts too, if an operator has
 * stopped it
 */
async function kindsOf(
  { client, signal }: Shell,
  name: string,
  { key, keyed }: Choice,
  isReset = false,
): Promise<LimitKind[]> {
  const named = (await client.listLimits({ signal, takes: true })).filter(({ Name }) => Name === name);
  const meant = named.filter(
    ({ Keyed, Value, Declared }) =>
      (Declared !== "none" || (isReset && Value !== "none")) && (Keyed || !(keyed || key)),
  );
  return meant.length > 0 ? meant.map(({ Kind }) => Kind) : [named[0]?.Kind ?? "concurrency"];
}

async function change(shell: Shell, name: string, values: LimitValues): Promise<void> {
  await shell.out.write(limitsText(shell, await shell.client.setLimit(name, values, { signal: shell.signal })));
}

async function readLimits(shell: Shell): Promise<string> {
  const limits = await shell.client.listLimits({ signal: shell.signal, takes: true, use: true });
  const text = limitsText(
    shell,
    limits.toSorted((a, b) => a.Name.localeCompare(b.Name, "en")),
  );
  return text || (shell.out.format === "table" ? "None. For the limits of a namespace, add --namespace NAME.\n" : "");
}

function limitsText({ out }: Shell, limits: readonly LimitOut[]): string {
  if (out.format === "json") return out.list(limits, {}, ({ Name }) => Name);
  if (out.format === "name") return out.list([...new Set(limits.map(({ Name }) => Name))], {}, String);
  const isUsed = limits.some(({ Use }) => Use !== undefined && Use.InUse + Use.Waiting > 0);
  return out.list(limitRows(limits), { ...columns, ...(isUsed && useColumns) }, ({ Name }) => Name);
}

const columns: Columns<LimitRow> = {
  NAME: ({ Name }) => Name,
  KIND: ({ Kind }) => Kind,
  FOR: (row) => limitTexts.for(row),
  VALUE: ({ Value }) => Value,
  DECLARED: limitTexts.declared,
};

const useColumns: Columns<LimitRow> = { "IN USE": limitTexts.inUse, WAITING: limitTexts.waiting };
