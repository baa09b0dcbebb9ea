/**
 * `slct hold` and `slct release`: keep the workers away from a workflow, a namespace or the cluster.
 */
import type { Command } from "@commander-js/extra-typings";
import { splitId } from "../../../protocol/frozen/names.ts";
import { holdText, releaseCommand, releaseOutcome, type HoldOut } from "../../../protocol/http/holds.ts";
import { isWorkflowName } from "../../../protocol/names.ts";
import { nearest } from "../../../protocol/near.ts";
import { ignoring } from "../../../sdk/values/errors.ts";
import { Stopped, UsageError, exits } from "../errors.ts";
import { act, type Shell } from "../shell.ts";
import { visible } from "../output/text.ts";

export function addHolds(program: Command): void {
  const command = (name: string, text: string) =>
    program
      .command(`${name} [workflow]`)
      .description(text)
      .option("--cluster", "the whole cluster, even if a namespace is set");
  command("hold", "keep workers away from a workflow, from the namespace, or from the cluster")
    .option("--reason <text>", "why, for those who find the hold")
    .action(
      act(async (shell, workflow, { cluster, reason }) => {
        const scope = scopeOf(shell, workflow, cluster);
        const holds = await shell.client.hold(scope, { reason, signal: shell.signal });
        await shell.out.done({ Holds: holds }, scope, holdLines(holds.filter(({ Scope }) => Scope === scope)).join());
        if (workflow !== undefined) await warnIfUnknown(shell, workflow);
      }),
    );
  command("release", "end a hold, such as that of a restore").action(
    act((shell, workflow, { cluster }) => release(shell, scopeOf(shell, workflow, cluster))),
  );
}

/** A hold may come before the first deployment, so an unknown workflow is no error. */
async function warnIfUnknown({ client, out, signal }: Shell, workflow: string): Promise<void> {
  const queues = await client.listQueues({ signal }).catch(ignoring("forbidden"));
  const types = queues?.Queues.map(({ Type }) => Type) ?? [workflow];
  if (types.includes(workflow)) return;
  if ((await client.listStates({ prefix: `${workflow}/`, limit: 1, signal })).States.length > 0) return;
  const meant = types.find((type) => splitId(type).id === workflow) ?? nearest(workflow, types);
  const hint = meant === undefined ? "" : ` Did you mean ${meant}?`;
  out.warn(visible(`slct: ${workflow} has no run and no worker, so this hold has stopped nothing.${hint}`));
}

async function release({ client, out, signal }: Shell, scope: string): Promise<void> {
  const wasHeld = (await client.listHolds({ signal })).some(({ Scope }) => Scope === scope);
  const holds = await client.release(scope, { signal });
  const { text, isStillHeld, left } = releaseOutcome(scope, wasHeld, holds);
  if (isStillHeld) throw new Stopped(exits.conflict, text, holdLines(left).join("\n"));
  await out.done({ Holds: holds }, scope, [text, ...holdLines(left)].join("\n"));
}

/** One line for each hold, with the command that ends it. */
export function holdLines(holds: readonly HoldOut[]): string[] {
  return holds.map((hold) => visible(`${holdText(hold)} To end the hold: ${releaseCommand(hold.Scope)}`));
}

function scopeOf({ requester }: Shell, workflow: string | undefined, isCluster = false): string {
  if (isCluster && workflow !== undefined) throw new UsageError("give a workflow or --cluster, not both");
  const { name } = requester.transport.namespace;
  const space = name === undefined ? "" : `${name}:`;
  if (workflow === undefined) return isCluster ? "" : space;
  const named = splitId(workflow);
  if (!isWorkflowName(named.id))
    throw new UsageError(`${workflow} is not the name of a workflow`, "To stop one run, use slct state pause");
  return `${named.namespace === undefined ? space : ""}${workflow}/`;
}
