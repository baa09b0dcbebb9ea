/**
 * Compares the stores and the backup keys of this node with those of the other members, and raises `stores_differ`.
 */
import { SlctError } from "../../protocol/errors.ts";
import { pause, type Time } from "../environment.ts";
import type { Alarms } from "../health/alarms.ts";
import type { NodeStatus, SettingsStatus } from "../links.ts";
import type { ObjectStore } from "../object-store/store.ts";
import { Proof, type ProofParts } from "./proof.ts";
import type { Stores } from "./stores.ts";

export interface AgreementParts extends Pick<ProofParts, "clusterId" | "self" | "isAlone" | "onWritten"> {
  readonly mark: () => string;
  /** The last status of each other member that responds. */
  readonly others: () => readonly Pick<NodeStatus, "id" | "settings">[];
  readonly alarms: Alarms;
  readonly time: Time;
}

type Role = "backupProof" | "valuesProof";

const checkedWait = { pauseMs: 50, pausesMax: 100 } as const;
/** The status that members exchange has limited room for a string. */
export const textLengthMax = 1000;

export class Agreement {
  readonly #parts: AgreementParts;
  readonly #proofs = new Map<Role, Proof>();
  #stores: Stores | undefined;

  constructor(parts: AgreementParts) {
    this.#parts = parts;
  }

  status(): Omit<SettingsStatus, "outdated"> {
    return {
      backupProof: this.#proofs.get("backupProof")?.text ?? "",
      valuesProof: this.#proofs.get("valuesProof")?.text ?? "",
      keyId: this.#stores?.backup?.keys[0]?.identity ?? "",
    };
  }

  /** Why another member could not read a value that this node stores. Undefined if all can, as far as it is known. */
  get valuesProblem(): string | undefined {
    const { stores: [first] = [], local } = this.#stores?.values ?? {};
    if (first !== undefined && first === local && this.#parts.others().length > 0)
      return "the large values of this node are in its data directory, where no other member finds them. Give the cluster a store: slct config set values-to URL --copy";
    return this.#strangersText("valuesProof", "large values");
  }

  /** Waits for the first check of each member, for at most five seconds. @throws SlctError `no_store` */
  async checkValues(): Promise<void> {
    for (let pauses = 0; pauses < checkedWait.pausesMax && this.#proofs.get("valuesProof")?.hasUnchecked; pauses++)
      await pause(this.#parts.time, checkedWait.pauseMs);
    const problem = this.valuesProblem;
    if (problem !== undefined)
      throw new SlctError("no_store", `The nodes do not share their store: ${problem}.`, { reason: "not_shared" });
  }

  tick(stores: Stores | undefined): void {
    const { alarms } = this.#parts;
    const [shared] = stores?.values?.stores ?? [];
    this.#stores = stores;
    this.#prove("backupProof", stores?.backup?.objects);
    this.#prove("valuesProof", shared === stores?.values?.local ? undefined : shared);
    const problems = [this.valuesProblem, this.#strangersText("backupProof", "the backup"), this.#keysText()];
    const text = problems.filter((one) => one !== undefined).join("; ");
    if (text === "") alarms.clear("stores_differ");
    else alarms.raise("stores_differ", text.slice(0, textLengthMax));
  }

  close(): void {
    for (const proof of this.#proofs.values()) proof.close();
  }

  #prove(role: Role, store: ObjectStore | undefined): void {
    const { mark, others } = this.#parts;
    if (this.#proofs.get(role)?.store !== store) {
      this.#proofs.get(role)?.close();
      this.#proofs.delete(role);
      if (store !== undefined) this.#proofs.set(role, new Proof({ ...this.#parts, store, mark: mark() }));
    }
    const told = () => others().flatMap(({ id, settings }) => (settings ? [[id, settings[role]] as const] : []));
    this.#proofs.get(role)?.tick(new Map(told()));
  }

  #strangersText(role: Role, content: string): string | undefined {
    const proof = this.#proofs.get(role);
    if (proof === undefined) return undefined;
    const { strangers, deniers } = proof;
    if (strangers.length + deniers.length === 0) return undefined;
    const { self } = this.#parts;
    const { url } = proof.store;
    const advice = url.startsWith("file:") ? "Mount the same disk there" : "Check the AWS_* variables";
    const [reader, writers] = strangers.length > 0 ? [self, strangers.join(", ")] : [deniers[0], self];
    return `the stores of ${content} differ: ${reader} does not find what ${writers} wrote to ${url}. ${advice} on all nodes`;
  }

  #keysText(): string | undefined {
    const own = this.#stores?.backup?.keys.map(({ identity }) => identity) ?? [];
    const others = this.#parts.others().filter(({ settings }) => settings?.keyId && !own.includes(settings.keyId));
    if (own.length === 0 || others.length === 0) return undefined;
    const ids = others.map(({ id }) => id).join(", ");
    return `the keys of the backup differ: this node lacks the first key of ${ids}. Give all nodes the same --backup-key-file`;
  }
}
