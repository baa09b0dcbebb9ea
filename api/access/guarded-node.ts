/**
 * The node as a token may use it: it checks the names in every command and every read, so that no route can forget to.
 */
import type { Committed, Freshness, JournalRange, Node, Question, Until, Waitable } from "../../cluster/node.js";
import type { Command } from "../../src/select/command.js";
import type { AnswerOf } from "../../src/select/outcome.js";
import type { Ref } from "../../src/select/types.js";
import { checkUpgraded } from "../upgraded.js";
import type { Budget } from "./budget.js";
import { checkCommand, checkRead, createdBy, hasCallback, signCallbacks } from "./rights.js";
import type { Token } from "./tokens.js";

const noRef: Ref = { node: "", epoch: 0, seq: 0 };

interface Waiting {
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

export class GuardedNode implements Node {
  readonly #node: Node;
  readonly #token: Token;
  readonly #budget: Budget;
  readonly #changes: boolean;
  /** Later commands wait for it, so that those of a batch keep their order. */
  #lastAdmission: Promise<void> | undefined;

  /** @param changes for requests that change what they read */
  constructor(node: Node, token: Token, budget: Budget, changes: boolean) {
    this.#node = node;
    this.#token = token;
    this.#budget = budget;
    this.#changes = changes;
  }

  get id(): string {
    return this.#node.id;
  }

  get appliedIndex(): number {
    return this.#node.appliedIndex;
  }

  async submit<C extends Command>(command: C, mayShare = false): Promise<Committed<AnswerOf<C>>> {
    checkCommand(this.#token, command);
    if (this.#lastAdmission || this.#needsAdmission(command)) {
      const admit = () => this.#admit(command);
      const own = (this.#lastAdmission = this.#lastAdmission?.then(admit, admit) ?? admit());
      try {
        await own;
      } finally {
        if (this.#lastAdmission === own) this.#lastAdmission = undefined;
      }
    }
    return await this.#node.submit(signCallbacks(command, this.#token), mayShare);
  }

  async submitAndWait<C extends Waitable>(build: (ref: Ref) => C, options: Waiting): Promise<Committed<AnswerOf<C>>> {
    const command = build(noRef);
    checkCommand(this.#token, command);
    if (this.#needsAdmission(command)) await this.#admit(command);
    const signed = (ref: Ref) => signCallbacks(build(ref), this.#token);
    return this.#budget.wait(options.waitMs, () => this.#node.submitAndWait(signed, options));
  }

  fresh(freshness: Freshness): Promise<void> {
    return this.#node.fresh(freshness);
  }

  async state(id: string, freshness: Freshness): ReturnType<Node["state"]> {
    checkRead(this.#token, this.#changes, id);
    return this.#node.state(id, freshness);
  }

  async journal(id: string, page: JournalRange, freshness: Freshness): ReturnType<Node["journal"]> {
    checkRead(this.#token, this.#changes, id);
    return this.#node.journal(id, page, freshness);
  }

  async chan(id: string, freshness: Freshness): ReturnType<Node["chan"]> {
    checkRead(this.#token, this.#changes, id);
    return this.#node.chan(id, freshness);
  }

  async inspect(question: Question, freshness: Freshness): ReturnType<Node["inspect"]> {
    checkRead(this.#token, this.#changes, question.name);
    const { admin, read, write } = this.#token.rights;
    return this.#node.inspect(admin ? question : { ...question, visible: [...read, ...write] }, freshness);
  }

  async states(query: Parameters<Node["states"]>[0]): ReturnType<Node["states"]> {
    checkRead(this.#token, this.#changes, query.prefix, ...(query.chan === undefined ? [] : [query.chan]));
    return this.#node.states(query);
  }

  async chans(query: Parameters<Node["chans"]>[0]): ReturnType<Node["chans"]> {
    checkRead(this.#token, this.#changes, query.prefix);
    return this.#node.chans(query);
  }

  async watch(id: string, until: Until, options: Waiting): Promise<void> {
    checkRead(this.#token, this.#changes, id);
    return this.#budget.wait(options.waitMs, () => this.#node.watch(id, until, options));
  }

  async events(query: Parameters<Node["events"]>[0]): ReturnType<Node["events"]> {
    checkRead(this.#token, this.#changes, query.prefix);
    return this.#budget.wait(query.waitMs, () => this.#node.events(query));
  }

  pulse(worker: string, prefixes: readonly string[]): ReturnType<Node["pulse"]> {
    const { admin, write } = this.#token.rights;
    checkRead(this.#token, true, write[0] ?? "");
    return this.#node.pulse(worker, admin ? prefixes : write);
  }

  /** It follows pulses, which were checked. */
  hangUp(worker: string): ReturnType<Node["hangUp"]> {
    return this.#node.hangUp(worker);
  }

  // The routes of the following need a right of their own. Handlers also ask for the cluster version.

  cluster(): ReturnType<Node["cluster"]> {
    return this.#node.cluster();
  }

  ready(): ReturnType<Node["ready"]> {
    return this.#node.ready();
  }

  change(request: Parameters<Node["change"]>[0]): ReturnType<Node["change"]> {
    return this.#node.change(request);
  }

  backup(): ReturnType<Node["backup"]> {
    return this.#node.backup();
  }

  metrics(): ReturnType<Node["metrics"]> {
    return this.#node.metrics();
  }

  #needsAdmission(command: Command): boolean {
    return this.#token.rights.states !== undefined || hasCallback(command);
  }

  /** The checks that have to ask the node. */
  async #admit(command: Command): Promise<void> {
    await this.#budget.create(createdBy(command), this.#node);
    if (hasCallback(command) && !this.#token.rights.admin)
      await checkUpgraded(this.#node, "A token of some names can set a callback");
  }
}
