/**
 * The tokens that are valid now: those of the file, and those of people who have signed in.
 * Without a list everybody may do everything.
 */
import { isDeepStrictEqual } from "node:util";
import type { Node } from "../../cluster/node.ts";
import { SlctError } from "../../protocol/errors.ts";
import type { Command } from "../../select/command.ts";
import type { State } from "../../select/types.ts";
import { unauthorized } from "../problem.ts";
import { Budget, beyond } from "./budget.ts";
import { checkedTakes } from "./definitions.ts";
import { isJwt } from "./id-token.ts";
import type { KeysOptions } from "./issuer-keys.ts";
import { People } from "./people.ts";
import { checkCommand, checkRead, createdBy, isStart, signCallbacks } from "./rights.ts";
import type { SignIn } from "./sign-in.ts";
import { hashOf, type Token } from "./tokens.ts";

const noIssuer =
  "This token is not known here. Nobody can sign in at this node, because its tokens file names no issuer.";

export class TokenList {
  #byHash: ReadonlyMap<string, Token> | undefined;
  #byName: ReadonlyMap<string, Token> = new Map();
  /** The valid tokens of the file that clients have sent, so that they need not be hashed again. */
  readonly #byText = new Map<string, Token>();
  /** Budgets are kept by name, so a token that is replaced, or gets other rights, keeps what it has used. */
  readonly #budgets = new Map<string, Budget>();
  /** These functions are called after every change of the list. Each request that waits has one. */
  readonly listeners = new Set<() => void>();
  readonly #keysOptions: KeysOptions;
  #people: People | undefined;

  constructor(keysOptions: KeysOptions = {}) {
    this.#keysOptions = keysOptions;
  }

  /** Undefined if the file names no issuer. */
  get people(): Pick<People, "settings" | "origins"> | undefined {
    return this.#people;
  }

  get isGiven(): boolean {
    return this.#byHash !== undefined;
  }

  /** Sets or replaces the list. A token that is gone is refused from then on, even in its open requests. */
  use(tokens: readonly Token[], signIn?: SignIn): void {
    this.#byText.clear();
    const before = this.#byHash;
    const isSame = (one: Token, other?: Token) => JSON.stringify(one) === JSON.stringify(other);
    this.#byHash = new Map(
      tokens.map((token) => {
        const known = before?.get(token.hash);
        return [token.hash, known && isSame(token, known) ? known : token];
      }),
    );
    this.#byName = new Map(tokens.map((token) => [token.name, token]));
    if (!isDeepStrictEqual(signIn?.settings, this.#people?.settings)) {
      this.#people?.close();
      this.#people = signIn && new People(signIn, () => this.#onChange(), this.#keysOptions);
    }
    if (signIn) this.#people?.useGroups(signIn.groups);
    this.#onChange();
  }

  #onChange(): void {
    const people = this.#people?.names();
    for (const name of this.#budgets.keys())
      if (!this.#byName.has(name) && !people?.has(name)) this.#budgets.delete(name);
    for (const listener of [...this.listeners]) listener();
  }

  /**
   * Makes an ID token known to {@link find}.
   * @returns undefined if there is nothing to verify. So the token of a program never waits for the issuer
   */
  verify(text: string): Promise<void> | undefined {
    if (this.#people === undefined || this.#byText.has(text) || !isJwt(text)) return undefined;
    const hash = hashOf(text);
    return this.has(hash) ? undefined : this.#people.verify(text, hash);
  }

  /** @param text what a client has sent. @throws HttpRefusal 401 */
  find(text: string): Token {
    const known = this.#byText.get(text);
    if (known !== undefined) return known;
    const hash = hashOf(text);
    if (!this.has(hash)) {
      const isForIssuer = isJwt(text) && this.#people === undefined;
      throw unauthorized(isForIssuer ? noIssuer : "This token is not known here.");
    }
    const token = this.withHash(hash);
    if (!token.isPerson) this.#byText.set(text, token);
    return token;
  }

  has(hash: string): boolean {
    return this.#byHash?.has(hash) === true || this.#people?.find(hash) !== undefined;
  }

  /** @param hash that of a token which was valid earlier. @throws HttpRefusal 401 */
  withHash(hash: string): Token {
    const token = this.#byHash?.get(hash) ?? this.#people?.find(hash);
    if (token === undefined) throw unauthorized("This token has expired, or is no longer known here.");
    return token;
  }

  budgetOf({ name }: Token): Budget {
    let budget = this.#budgets.get(name);
    if (budget === undefined) this.#budgets.set(name, (budget = new Budget()));
    return budget;
  }

  /**
   * A callback delivers the state. So the token that has set the callback must still be allowed to take the state.
   * @throws SlctError `forbidden`
   */
  checkCall(state: State): void {
    const token = this.#setterOf(state);
    if (token) checkRead(token, true, state.id);
  }

  /**
   * The response to a callback has the rights of the token that has set the callback, and its limit of states.
   * @throws SlctError `forbidden`, `overloaded`
   */
  async checkResponse<C extends Command>(command: C, sent: State, node: Pick<Node, "state" | "states">): Promise<C> {
    const token = this.#setterOf(sent);
    if (token === undefined) return command;
    checkCommand(token, command);
    if (!(await this.budgetOf(token).create(token, { count: createdBy(command), isStart: isStart(command) }, node)))
      throw new SlctError("overloaded", beyond(token, "states").message);
    return signCallbacks(Object.assign({}, command, await checkedTakes(token, command, node)), token);
  }

  /** The token that has set the callback. Undefined if the callback may do everything. */
  #setterOf({ callback }: State): Token | undefined {
    const by = callback?.by;
    if (by === undefined || !this.isGiven) return undefined;
    const token = this.#byName.get(by);
    if (token === undefined) throw new SlctError("forbidden", `The token ${by}, which has set the callback, is gone.`);
    return token;
  }
}
