/**
 * The tokens that are valid now. Without a list everybody may do everything.
 */
import { SlctError } from "../../src/errors.js";
import type { Command } from "../../src/select/command.js";
import type { Callback } from "../../src/select/types.js";
import { checkCommand, signCallbacks } from "./rights.js";
import { hashOf, type Token } from "./tokens.js";

export class TokenList {
  #byHash: ReadonlyMap<string, Token> | undefined;
  /** Valid tokens that clients have sent, which need not be hashed again. */
  readonly #byText = new Map<string, Token>();

  get isGiven(): boolean {
    return this.#byHash !== undefined;
  }

  /** To be called again when the list has changed. A token that is gone is refused from then on. */
  use(tokens: readonly Token[]): void {
    this.#byText.clear();
    const before = this.#byHash;
    const isSame = (one: Token, other?: Token) => JSON.stringify(one) === JSON.stringify(other);
    this.#byHash = new Map(
      tokens.map((token) => {
        const known = before?.get(token.hash);
        return [token.hash, known && isSame(token, known) ? known : token];
      }),
    );
  }

  /** @param text what a client has sent */
  find(text: string): Token | undefined {
    const known = this.#byText.get(text);
    if (known) return known;
    const token = this.#byHash?.get(hashOf(text));
    if (token) this.#byText.set(text, token);
    return token;
  }

  /**
   * Checks the answer of a callback: it may use what the token may use that has set the callback.
   * @throws SlctError `forbidden`
   */
  checkAnswer<C extends Command>(command: C, by: Callback["by"]): C {
    if (by === undefined) return command;
    const token = [...(this.#byHash?.values() ?? [])].find(({ name }) => name === by);
    if (token === undefined) throw new SlctError("forbidden", `The token ${by}, which has set the callback, is gone.`);
    checkCommand(token, command);
    return signCallbacks(command, token);
  }
}
