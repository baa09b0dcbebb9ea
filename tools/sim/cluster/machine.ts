/**
 * The engine of a node. It reports each entry before it applies it.
 */
import type { Entry } from "../../../select/command.js";
import { VersionedMachine } from "../../../migrations/machine.js";
import type { Applied } from "../../../select/outcome.js";
import type { Steps } from "../../../select/txn.js";
import type { View } from "../../../select/view.js";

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
