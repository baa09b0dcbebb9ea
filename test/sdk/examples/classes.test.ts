/** The example of docs/sdk/values.md for a class with a form. */
import { expect, test } from "vitest";
import { registerForm } from "../../../sdk/sdk.ts";
import { cluster, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

class Money {
  readonly #cents: number;

  constructor(cents: number) {
    this.#cents = cents;
  }

  get cents(): number {
    return this.#cents;
  }

  plus(other: Money): Money {
    return new Money(this.#cents + other.#cents);
  }
}

registerForm(Money, { name: "money", write: (money) => money.cents, read: (cents) => new Money(cents) });

declare module "../../../sdk/values/stored/classes.ts" {
  interface RegisteredClasses {
    money: Money;
  }
}

test("a registered class keeps its type and its methods, and a view shows what it writes", async () => {
  const { id, result } = await start(async (p) => {
    const price = await p.step("price", () => new Money(3000));
    await p.sleep("1s");
    return price.plus(price);
  });
  expect((await cluster.complete(result())).cents).toBe(6000);
  expect((await cluster.client.run(id).get()).Output).toBe(6000);
});
