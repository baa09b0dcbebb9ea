/**
 * Holds, as the API shows them. The scope of a hold is a prefix of IDs: empty for the cluster, `shop:` for a namespace, and
 * `shop:order/` or `order/` for a workflow.
 */
import { scopesOf } from "../frozen/names.ts";

/** A workflow, a namespace or the cluster whose runs get no worker. */
export interface HoldOut {
  /** Empty for the cluster, `shop:` for a namespace, and `shop:order/` or `order/` for a workflow. */
  readonly Scope: string;
  readonly Since: number;
  readonly Reason?: string;
  /** A restore has begun the hold. */
  readonly Restored?: true;
}

export interface HoldsOut {
  /** Those that concern a name which the token may read, the widest first. */
  readonly Holds: readonly HoldOut[];
}

export interface EndHoldBody {
  /** Empty for the cluster, `shop:` for a namespace, and `shop:order/` or `order/` for a workflow. */
  readonly Scope: string;
}

export interface HoldBody extends EndHoldBody {
  /** @maxLength 256 */
  readonly Reason?: string | null | undefined;
}

/** The widest hold of an ID. */
export function holdAt(holds: readonly HoldOut[], id: string): HoldOut | undefined {
  return holds.find(({ Scope }) => id.startsWith(Scope));
}

export function isScope(prefix: string): boolean {
  return scopesOf(prefix).includes(prefix);
}

/** `the workflow shop:order` */
export function scopeText(scope: string): string {
  if (scope === "") return "the cluster";
  return `the ${scope.endsWith("/") ? "workflow" : "namespace"} ${scope.slice(0, -1)}`;
}

/** `The cluster is held: the bank is down.` */
export function holdText({ Scope, Reason }: HoldOut): string {
  return `${scopeText(Scope).replace("t", "T")} is held${Reason === undefined ? "." : `: ${Reason.replace(/\.?$/, ".")}`}`;
}

/** The command that ends a hold, whatever namespace the shell has. */
export function releaseCommand(scope: string): string {
  if (scope === "") return "slct release --cluster";
  return `slct release ${scope.endsWith("/") ? "" : "--namespace "}${scope.slice(0, -1)}`;
}

/**
 * What the release of `scope` has done.
 * @param holds the holds after the release
 * @returns `left` are the holds around the scope and within it. `isStillHeld` if one is around it
 */
export function releaseOutcome(scope: string, wasHeld: boolean, holds: readonly HoldOut[]) {
  const isStillHeld = holdAt(holds, scope) !== undefined;
  const done = wasHeld ? `the hold of ${scopeText(scope)} has ended` : `${scopeText(scope)} has no hold of its own`;
  const left = holds.filter(({ Scope }) => scope.startsWith(Scope) || Scope.startsWith(scope));
  return { text: isStillHeld ? `${done}, but its runs still wait` : done, isStillHeld, left };
}
