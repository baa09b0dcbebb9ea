/**
 * Who may send a request: finds the token of `Authorization: Bearer`, and gives the node as that token may use it.
 */
import type { IncomingMessage } from "node:http";
import type { Node } from "../../cluster/node.js";
import { SlctError } from "../../src/errors.js";
import { HttpRefusal } from "../problem.js";
import { Budget } from "./budget.js";
import { GuardedNode } from "./guarded-node.js";
import type { TokenList } from "./token-list.js";
import type { Rights, Token } from "./tokens.js";

/**
 * What a route needs. `open`: no token. `token`: any. `names`: the names that it uses are checked where it uses them
 * (guarded-node.ts). `pulse`: likewise, and outside the rate of the token, or a busy worker would seem dead.
 */
export type Right = "open" | "token" | "names" | "pulse" | "metrics" | "admin";

export interface Caller {
  /** Of the token. */
  readonly name: string;
  readonly rights: Rights;
  readonly node: Node;
}

interface Used {
  readonly budget: Budget;
  readonly reading: Node;
  readonly changing: Node;
}

export class Access {
  readonly #node: Node;
  readonly #tokens: TokenList;
  readonly #used = new WeakMap<Token, Used>();

  constructor(node: Node, tokens: TokenList) {
    this.#node = node;
    this.#tokens = tokens;
  }

  /**
   * @param changes the request is to change something
   * @returns undefined if everybody may do this
   * @throws HttpRefusal 401, 429
   * @throws SlctError `forbidden`
   */
  callerOf({ headers }: Pick<IncomingMessage, "headers">, right: Right, changes: boolean): Caller | undefined {
    if (!this.#tokens.isGiven || right === "open") return undefined;
    const [, text] = /^Bearer +(\S+) *$/i.exec(headers.authorization ?? "") ?? [];
    const token = text === undefined ? undefined : this.#tokens.find(text);
    if (token === undefined) {
      const what = text === undefined ? "This needs a token: Authorization: Bearer …" : "This token is not known here.";
      throw new HttpRefusal(401, "unauthorized", what, { "WWW-Authenticate": "Bearer" });
    }
    const { name, rights } = token;
    const { budget, reading, changing } = this.#use(token);
    if (right !== "pulse") budget.request();
    if (!rights.admin && (right === "admin" || (right === "metrics" && !rights.metrics)))
      throw new SlctError("forbidden", `The token ${name} has no right ${right}.`);
    return { name, rights, node: changes ? changing : reading };
  }

  #use(token: Token): Used {
    let used = this.#used.get(token);
    if (used === undefined) {
      const budget = new Budget(token);
      const nodeFor = (changes: boolean) => new GuardedNode(this.#node, token, budget, changes);
      used = { budget, reading: nodeFor(false), changing: nodeFor(true) };
      this.#used.set(token, used);
    }
    return used;
  }
}
