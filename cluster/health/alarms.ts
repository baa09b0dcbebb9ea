/**
 * The alarms of this node: problems that last until their cause has been removed.
 *
 * They are shown in `GET /cluster`, in the metrics and in the log. Meaning and remedy of each kind: docs/operations.md.
 */
import type { Logger } from "pino";
import type { AlarmKind, Alarm } from "../links.ts";

export interface AlarmsOptions {
  readonly logger: Pick<Logger, "warn" | "info">;
  /** Unix ms. */
  readonly wallMs: () => number;
}

export class Alarms {
  readonly #options: AlarmsOptions;
  readonly #raised = new Map<AlarmKind, Alarm>();

  constructor(options: AlarmsOptions) {
    this.#options = options;
  }

  /** Oldest first. */
  get list(): readonly Alarm[] {
    return [...this.#raised.values()];
  }

  has(kind: AlarmKind): boolean {
    return this.#raised.has(kind);
  }

  /** An alarm that is raised again keeps its time and gets the new text. */
  raise(kind: AlarmKind, about: string): void {
    const raised = this.#raised.get(kind);
    this.#raised.set(kind, { kind, sinceMs: raised?.sinceMs ?? this.#options.wallMs(), about });
    if (raised === undefined) this.#options.logger.warn({ event: "alarm", alarm: kind }, about);
  }

  clear(kind: AlarmKind): void {
    const raised = this.#raised.get(kind);
    if (!this.#raised.delete(kind)) return;
    this.#options.logger.info({ event: "alarm over", alarm: kind }, `over: ${raised?.about}`);
  }
}
