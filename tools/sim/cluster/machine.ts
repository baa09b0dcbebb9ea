/**
 * The engine of a node. It reports each entry before it applies it.
 */
import type { Entry } from "../../../select/command.ts";
import { VersionedMachine } from "../../../cluster/machine.ts";
import type { Applied } from "../../../select/outcome.ts";
import type { Steps } from "../../../select/txn.ts";
import type { View } from "../../../select/view.ts";

export class WatchedMachine extends VersionedMachine {
  readonly #onApplying: () => void;

  constructor(store: View, onApplying: () => void) {
    super(store);
    this.#onApplying = onApplying;
  }

  override *steps(entry: Entry): Steps<Applied> {
    this.#onApplying();
    return yield* super.steps(entry);
  }
}
