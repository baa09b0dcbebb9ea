/**
 * The TypeScript side of python/tests/test_workflow_forms.py. Its argument is the endpoint.
 *
 * It passes values of Python through a step, a loop, a channel and a Python child, and says which types it has got.
 */
import { registerForm, worker, workflow } from "slct/sdk";

const [endpoints = ""] = process.argv.slice(2);

class Fraction {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  get text(): string {
    return this.#text;
  }
}

registerForm(Fraction, { name: "fraction", write: ({ text }) => text, read: (text) => new Fraction(text) });

const relay = workflow("forms.relay", { version: 1 }, async (p, [child, given]: [string, unknown]) => {
  const stepped = await p.step("keep", () => given);
  const looped = await p.loop<unknown, unknown>(stepped, async (carry, p) => (await p.sleep(1), p.done(carry)));
  const chan = p.chan<unknown>(1);
  await p.send(chan, looped);
  return p.call(workflow<unknown, unknown>(child), await p.recv(chan));
});

const types = workflow("forms.types", { version: 1 }, (_, values: object[]) =>
  Promise.resolve(values.map((value) => value.constructor.name)),
);

const own = workflow("forms.own", { version: 1 }, () =>
  Promise.resolve([Buffer.from("a"), new URL("https://example.org/"), [undefined], new TypeError("no"), 2 ** 60]),
);

worker({ workflows: [relay, types, own], endpoints, namespace: "test", cached: 0 });
