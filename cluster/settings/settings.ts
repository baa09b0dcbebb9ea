/**
 * The entry point of this folder: the settings in the records as this node uses them, its stores, and the alarm
 * `settings_differ`.
 */
import { isRising } from "../../select/version.ts";
import { SlctError } from "../../protocol/errors.ts";
import { keys } from "../../select/keys.ts";
import type { Meta, Settings } from "../../select/types.ts";
import type { NodeConfig } from "../config.ts";
import type { SettingsStatus } from "../links.ts";
import type { ReplicaContext } from "../replica-context.ts";
import type { Store } from "../storage.ts";
import { Agreement, textLengthMax, type AgreementParts } from "./agreement.ts";
import { claimsOf, differencesOf, type Changes, type Claimant } from "./rules.ts";
import { StoreOpener, type StoreAccess, type Stores } from "./stores.ts";

export interface ClusterSettingsParts extends Pick<
  AgreementParts,
  "mark" | "others" | "isAlone" | "alarms" | "onWritten"
> {
  readonly context: Pick<ReplicaContext, "environment" | "submit" | "onError">;
  readonly config: NodeConfig;
  readonly store: Pick<Store, "get">;
  readonly access: StoreAccess | undefined;
  /** This is the first start of a node that founds a cluster. */
  readonly isFirstStart: boolean;
  readonly isCaughtUp: () => boolean;
  /** Resolves when this node has applied all that was committed before the call. */
  readonly fresh: () => Promise<void>;
}

/** How often a node tries again to open a store or a key file, or to store its claims. */
const retryMs = 1000;
/** A node does not insist if others undo its claims. */
const claimsMax = 3;
/** How often a change is tried while others come between. */
const changeAttemptsMax = 3;

const differsAdvice = "The flag has no effect. Remove it, or change the cluster with slct config set";

export class ClusterSettings {
  readonly agreement: Agreement;
  readonly #parts: ClusterSettingsParts;
  readonly #claimant: Claimant | undefined;
  readonly #opener: StoreOpener | undefined;
  #current: Settings;
  #stores: Stores | undefined;
  #isSettled = false;
  #hasCaughtUp = false;
  #claims = 0;
  #claimAtMs = -Infinity;
  #refreshAtMs = -Infinity;
  #outdated = "";

  constructor(parts: ClusterSettingsParts) {
    const { config, context, access, isFirstStart } = parts;
    this.#parts = parts;
    const stored = this.#stored();
    this.#current = { ...config.settings, ...stored };
    const isFounder = stored === undefined ? isFirstStart : stored.revision === undefined && !stored.isRestored;
    this.#claimant = config.given && { ...config, given: config.given, isFounder };
    this.#opener = access && new StoreOpener(access);
    const { time } = context.environment;
    this.agreement = new Agreement({ ...parts, clusterId: config.clusterId, self: config.id, time });
  }

  /** This node's own values stand in for those that the records lack. */
  get current(): Settings {
    return this.#current;
  }

  /** Whether the cluster has settings, and this node has nothing to add to them. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** Undefined until the node is settled. */
  get stores(): Stores | undefined {
    return this.#stores;
  }

  /** The stores for work in the background, which must not begin with settings that the log has replaced. */
  get storesInForce(): Stores | undefined {
    this.#observe();
    return this.#hasCaughtUp ? this.#stores : undefined;
  }

  /** Undefined if the node has no access to stores, as in the simulator. */
  status(): SettingsStatus | undefined {
    return this.#opener && { ...this.agreement.status(), outdated: this.#outdated };
  }

  tick(): void {
    const nowMs = this.#parts.context.environment.time.nowMs();
    this.#observe();
    if (nowMs >= this.#refreshAtMs) this.refresh();
    if (!this.#isSettled && this.#hasCaughtUp && nowMs >= this.#claimAtMs) this.#claim();
    this.agreement.tick(this.#stores);
  }

  /** Call it at the start, and when an entry has changed the settings. */
  refresh(): void {
    this.#refreshAtMs = this.#parts.context.environment.time.nowMs() + retryMs;
    const stored = this.#stored();
    this.#current = { ...this.#parts.config.settings, ...stored };
    this.#isSettled = stored !== undefined && Object.keys(this.#claimsOn(stored)).length === 0;
    if (!this.#isSettled) return;
    this.#stores = this.#opener?.storesOf(this.current);
    this.agreement.tick(this.#stores);
    if (this.#hasCaughtUp) this.#judge();
  }

  /**
   * Changes the settings, unless another change has come between the decision and its entry. Then it decides again.
   * @param decide gets the settings as they are after the call
   * @throws SlctError `busy`, as `Node.submit`, and the errors of `decide`
   */
  async change(decide: (settings: Settings) => Changes | Promise<Changes>): Promise<void> {
    const { context, fresh } = this.#parts;
    for (let attempts = 0; attempts < changeAttemptsMax; attempts++) {
      await fresh();
      const before = this.#stored();
      if (before === undefined) throw new SlctError("no_leader", "The cluster has no settings yet.");
      const changes = await decide(this.current);
      if (Object.keys(changes).length === 0) return;
      if (this.#stored()?.revision !== before.revision) continue;
      const settings = { ...before, ...changes, revision: (before.revision ?? 0) + 1 };
      const { outcome } = await context.submit({ kind: "configure", seed: context.environment.secret(), settings });
      if (outcome.ok) return;
    }
    throw new SlctError("busy", "Other changes of the settings came first. Try again.");
  }

  close(): void {
    this.agreement.close();
  }

  /** Notes that the node has caught up. */
  #observe(): void {
    if (this.#hasCaughtUp || !this.#parts.isCaughtUp()) return;
    this.#hasCaughtUp = true;
    this.refresh();
  }

  #stored(): Settings | undefined {
    return (this.#parts.store.get(keys.meta) as Meta | undefined)?.settings;
  }

  #claimsOn(stored: Settings): Changes {
    return this.#claimant === undefined || this.#claims >= claimsMax ? {} : claimsOf(this.#claimant, stored);
  }

  #claim(): void {
    const { context, store } = this.#parts;
    const { time } = context.environment;
    if (this.#stored() === undefined || isRising(store)) return;
    this.#claimAtMs = Infinity;
    this.change(() => this.#claimsOn(this.#stored() ?? this.current)).then(
      () => {
        this.#claims++;
        this.#claimAtMs = -Infinity;
      },
      (error: unknown) => {
        context.onError("the options of this node were not stored yet", error);
        this.#claimAtMs = time.nowMs() + retryMs;
      },
    );
  }

  #judge(): void {
    const { alarms, config } = this.#parts;
    const { foreign, outdated } = differencesOf(config.given ?? {}, this.current);
    const flags = foreign.length === 0 ? [] : [`this node differs: ${foreign.join("; ")}. ${differsAdvice}`];
    const text = [...(this.#stores?.problems ?? []), ...flags].join("; ");
    this.#outdated = outdated.join("; ").slice(0, textLengthMax);
    if (text === "") alarms.clear("settings_differ");
    else alarms.raise("settings_differ", text.slice(0, textLengthMax));
  }
}
