/**
 * An API with tokens that a test can change. The text of a token is its name, or `name#2` for a second one of that name.
 */
import { afterEach, beforeEach, onTestFinished, vi } from "vitest";
import type { Settings } from "../../select/types.ts";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { startLocalServer, type LocalServer } from "./local-server.ts";

export interface Responded {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

export class TokenFixture {
  tokens!: TokenList;
  server!: LocalServer;

  /** Starts a server for each test. The list of tokens is new too, because it remembers its counts of states. */
  constructor(settings?: Partial<Settings>) {
    beforeEach(async () => {
      this.tokens = new TokenList();
      this.server = await startLocalServer({ tokens: this.tokens }, settings);
    });
    afterEach(() => this.server.close());
  }

  /** `ops` is always an admin. */
  use(rights: Readonly<Record<string, string>>): void {
    const lines = Object.entries({ ops: "admin", ...rights });
    this.tokens.use(
      parseTokens(lines.map(([text, right]) => `${text.split("#")[0]} ${right} ${hashOf(text)}`).join("\n")),
    );
  }

  /** @param request method and path */
  async ask(token: string, request: string, body?: object, requestId?: string): Promise<Responded> {
    const [method = "", path = ""] = request.split(" ");
    const headers = {
      authorization: `Bearer ${token}`,
      ...(body && { "content-type": "application/json" }),
      ...(requestId !== undefined && { "request-id": requestId }),
    };
    const response = await fetch(this.server.url + path, {
      method,
      headers,
      ...(body && { body: JSON.stringify(body) }),
    });
    return { status: response.status, body: (await response.json()) as Responded["body"] };
  }
}

/** Until the end of the test, the rate of a token does not refill, and its count of states does not expire. */
export function stopBudgetClock(): void {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
}
