/**
 * Decides who may send a request: finds the token of `Authorization: Bearer`, and returns the node as that token may
 * use it.
 */
import type { IncomingMessage } from "node:http";
import type { Node } from "../../cluster/node.ts";
import { unauthorized } from "../problem.ts";
import { beyond } from "./budget.ts";
import { GuardedNode } from "./guarded-node.ts";
import { checkRight, type NarrowRight } from "./rights.ts";
import type { SignInSettings } from "./sign-in.ts";
import type { TokenList } from "./token-list.ts";
import type { Rights, Token } from "./tokens.ts";

/**
 * The right that a route needs.
 * - `open`: no token.
 * - `token`: any token.
 * - `names`: the names that the request uses are checked where it uses them (guarded-node.ts).
 * - `heartbeat`: like `names`, but the request does not count for the token's rate, or a busy worker would seem dead.
 */
export type Right = "open" | "token" | "names" | "heartbeat" | "metrics" | "admin";

export interface Caller {
  /** The name of the token, or of the person who has signed in. */
  readonly name: string;
  readonly rights: Rights;
  readonly node: Node;
  /** Nodes that may also write the runs that the token may start, or signal. */
  readonly widenedNodes: Readonly<Record<NarrowRight, Node>>;
  /** A node whose reads need only the right to read, even in a request that changes something. */
  readonly readingNode: Node;
}

interface Used {
  readonly reading: Node;
  readonly changing: Node;
  readonly widenedNodes: Caller["widenedNodes"];
}

export class Access {
  readonly #node: Node;
  readonly #tokens: TokenList;
  readonly #used = new WeakMap<Token, Used>();

  constructor(node: Node, tokens: TokenList) {
    this.#node = node;
    this.#tokens = tokens;
  }

  /** How people sign in. Undefined if they cannot. */
  get signIn(): SignInSettings | undefined {
    return this.#tokens.people?.settings;
  }

  /**
   * Verifies the ID token of a person, if this node sees it for the first time. It must precede {@link callerOf}.
   * @returns undefined if there is nothing to wait for
   */
  verify(req: Pick<IncomingMessage, "headers">, right: Right): Promise<void> | undefined {
    return right === "open" || this.signIn === undefined ? undefined : this.#tokens.verify(bearerOf(req) ?? "");
  }

  /**
   * @param changes whether the request changes something
   * @returns undefined if everybody may do this
   * @throws HttpRefusal 401, 429
   * @throws SlctError `forbidden`
   */
  callerOf({ headers }: Pick<IncomingMessage, "headers">, right: Right, changes: boolean): Caller | undefined {
    if (!this.#tokens.isGiven || right === "open") return undefined;
    const text = bearerOf({ headers });
    if (text === undefined) throw unauthorized("This needs a token: Authorization: Bearer …");
    const token = this.#tokens.find(text);
    const { name, rights } = token;
    if (right !== "heartbeat") this.#tokens.budgetOf(token).request(token);
    if (right === "admin" || right === "metrics") checkRight(token, right);
    const { reading, changing, widenedNodes } = this.#use(token);
    return { name, rights, node: changes ? changing : reading, widenedNodes, readingNode: reading };
  }

  /**
   * Counts a request that {@link callerOf} has accepted as a wait of its token, until `run` ends.
   * @param onRevoked is called if the token is removed in that time
   * @throws HttpRefusal 401, 429
   */
  async asWait(req: Pick<IncomingMessage, "headers">, run: () => Promise<void>, onRevoked: () => void): Promise<void> {
    const tokens = this.#tokens;
    if (!tokens.isGiven) return run();
    const token = tokens.find(bearerOf(req) ?? "");
    const budget = tokens.budgetOf(token);
    if (!budget.mayWait(token)) throw beyond(token, "waits");
    const check = () => {
      if (!tokens.has(token.hash)) onRevoked();
    };
    tokens.listeners.add(check);
    try {
      await budget.wait(run);
    } finally {
      tokens.listeners.delete(check);
    }
  }

  #use(token: Token): Used {
    let used = this.#used.get(token);
    if (used === undefined) {
      const nodeFor = (changes: boolean, right?: NarrowRight) =>
        new GuardedNode(this.#node, this.#tokens, token.hash, changes, right);
      const widenedNodes = { start: nodeFor(true, "start"), signal: nodeFor(true, "signal") };
      used = { reading: nodeFor(false), changing: nodeFor(true), widenedNodes };
      this.#used.set(token, used);
    }
    return used;
  }
}

/** The token that a request carries, whether it is valid or not. */
export function bearerOf({ headers }: Pick<IncomingMessage, "headers">): string | undefined {
  return /^Bearer +(\S+) *$/i.exec(headers.authorization ?? "")?.[1];
}
