/**
 * Decides what a program asks of a node that runs: it takes the node as it is, or wants one with its own fingerprint.
 */
import type { Endpoint } from "./endpoint-file.ts";
import { fingerprintOf, hasSameFiles } from "./fingerprint.ts";
import type { Installation } from "./installation.ts";
import { differences, hasBucket, type Environment, type Settings } from "./settings.ts";

/** The node that a program asks for. */
export interface Wanted {
  /** The path of the folder, with all symbolic links resolved. */
  readonly dir: string;
  /** A node that this program starts gets these. */
  readonly settings: Settings;
  /** The settings that the program has named itself. Undefined for the command, which takes any node. */
  readonly named: Settings | undefined;
  readonly installation: Installation;
}

export interface Claimant extends Wanted {
  readonly env: Environment;
  /** The settings of the first node that this program has used. */
  readonly taken: Settings | undefined;
}

export function namesNoOptions({ named }: Wanted): boolean {
  return named !== undefined && Object.keys(named).length === 0;
}

/** The fingerprint that the program asks for. Undefined: it takes this node as a guest. */
export function claimOf(
  claimant: Claimant,
  node: Pick<Endpoint, "settings" | "fingerprint" | "salt">,
): string | undefined {
  const { named, settings, taken = node.settings } = claimant;
  const { fingerprint = "", salt = "" } = node;
  if (named === undefined) return undefined;
  const own = fingerprintOf(claimant, salt);
  if (own === fingerprint || !hasSameFiles(fingerprint, { ...claimant, settings: node.settings }, salt)) return own;
  const isLike = (one: Settings) => differences(one, node.settings).length === 0;
  // A program that names no bucket may lack its credentials, so it keeps a node that differs only in these.
  if (!hasBucket(named) && isLike(settings)) return undefined;
  // Options that another program brings later last only as long as that program.
  return namesNoOptions(claimant) && isLike(taken) ? undefined : own;
}
