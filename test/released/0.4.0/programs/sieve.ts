/**
 * The prime sieve from the Go examples, in three languages. A bash script sends the numbers. Filters, alternately in
 * TypeScript and Python, drop the multiples of their prime. They know only the names of channels.
 *
 * Needs bash, curl and python3. Each channel passes on one number at a time, so the slowest program sets the pace.
 */
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { workflow, type Client } from "slct/sdk";

interface Filter {
  readonly sieve: string;
  readonly k: number;
}

interface Found {
  readonly prime: number;
  readonly by: string;
}

export const filter = workflow("sieve-filter", { version: 1 }, async (p, { sieve, k }: Filter) => {
  const next = `${sieve}-${k + 1}`;
  await p.loop<number | null>(null, async (prime, p) => {
    const received = await p.select({ number: p.recv<number>(`${sieve}-${k}`) });
    if (!received.ok) return p.done();
    const number = received.value;
    if (prime === null) await p.send<Found>(`${sieve}-primes`, { prime: number, by: "TypeScript" });
    else if (number % prime !== 0) await p.send(next, number);
    return prime ?? number;
  });
  p.close(next);
});

export const workflows = [filter];

/** The numbers go up to this. There is one filter for each prime. */
const largest = 30;
const primes = 10;

export async function* demo(client: Client, endpoints: readonly string[]): AsyncGenerator<string> {
  const sieve = `sieve-${crypto.randomUUID().slice(0, 8)}`;
  const base = endpoints[0] ?? "";
  const programs = [program("bash", "sieve.sh", base, sieve, String(largest))];
  for (let k = 0; k < primes; k++) {
    if (k % 2 === 0) await client.start(filter, { sieve, k });
    else programs.push(program("python3", "sieve.py", base, sieve, String(k)));
  }
  for (let n = 0; n < primes; n++) {
    const found = await client.recv<Found>(`${sieve}-primes`, { wait: "1m" });
    if (found.ok) yield `${found.value.prime} by ${found.value.by}`;
  }
  await Promise.all(programs);
}

/** Runs a script from the folder of the sources. */
function program(command: string, name: string, ...given: readonly string[]): Promise<void> {
  const here = fileURLToPath(import.meta.url).replace(/([/\\])dist\1examples\1/, "$1examples$1");
  const path = here.replace(/sieve\.[jt]s$/, name);
  return new Promise((resolve, reject) => {
    const child = spawn(command, [path, ...given], { stdio: ["ignore", "inherit", "inherit"] });
    child.once("error", reject);
    child.once("exit", (code) =>
      code === 0 ? resolve() : reject(new Error(`${name} has ended with ${code ?? "a signal"}`)),
    );
  });
}
