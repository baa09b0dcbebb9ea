/**
 * Books many rows, a hundred at a time: all in one map, and page by page.
 */
import { workflow, type Client } from "slct/sdk";

const book = (row: number): number => row;
const readRows = (from: number): number[] => (from < 600 ? Array.from({ length: 200 }, (_, n) => from + n) : []);

export const billing = workflow("billing", { version: 1 }, async (p, rows: number[]) => {
  const sums = await p.map(rows, (row, p) => p.step("book", () => book(row)), { concurrency: 100 });
  return sums.reduce((total, sum) => total + sum, 0);
});

export const archive = workflow("archive", { version: 1 }, (p) =>
  p.loop<number, number>(0, async (booked, p) => {
    const rows = await p.step("read", () => readRows(booked));
    await p.map(rows, (row, p) => p.step("book", () => book(row)), { concurrency: 100 });
    return rows.length === 0 ? p.done(booked) : booked + rows.length;
  }),
);

export const workflows = [billing, archive];

export async function* demo(client: Client): AsyncIterable<string> {
  yield `total: ${await (await client.start(billing, readRows(0))).result()}`;
  yield `${await (await client.start(archive)).result()} rows in pages`;
}
