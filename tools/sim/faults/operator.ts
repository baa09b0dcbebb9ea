/**
 * An operator who changes the members with a script. The script repeats each request at random nodes until it succeeds
 * or fails permanently.
 */
import { SlctError } from "../../../protocol/errors.ts";
import type { Loop } from "../loop.ts";
import type { SimNode } from "../cluster/node.ts";
import { drawAt } from "../../random.ts";
import type { Verdict } from "../checks/verdict.ts";
import type { MembershipRequest } from "../../../cluster/links.ts";

export interface OperatorOptions {
  readonly loop: Loop;
  readonly verdict: Verdict;
  readonly nodes: readonly SimNode[];
  readonly seed: number;
}

const attemptsMax = 20;
const retryMs = 500;

export class Operator {
  readonly #options: OperatorOptions;
  #asked = 0;
  #stopped = false;

  constructor(options: OperatorOptions) {
    this.#options = options;
  }

  request(request: MembershipRequest, attempts = attemptsMax): void {
    const { loop, nodes, seed, verdict } = this.#options;
    if (this.#stopped || attempts === 0) return;
    const again = (): void => void loop.after(retryMs, () => this.request(request, attempts - 1));
    const running = nodes.filter(({ member }) => member !== undefined);
    const node = running[Math.floor(drawAt(seed, ++this.#asked) * running.length)];
    const { life, member } = node ?? {};
    if (node === undefined || life === undefined || member === undefined) return again();
    node.enter(life, () => {
      member.change(request).then(
        () => undefined,
        (error: unknown) => {
          if (!(error instanceof SlctError)) verdict.report(error);
          else if (["no_leader", "timeout", "not_ready", "busy", "overloaded"].includes(error.code)) again();
        },
      );
    });
  }

  stop(): void {
    this.#stopped = true;
  }
}
