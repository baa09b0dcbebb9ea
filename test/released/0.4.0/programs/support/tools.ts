/**
 * The tools of the support agent, for a shop with three orders. They are ordinary tools of the AI SDK.
 */
import { tool } from "ai";
import { stepOf } from "slct/ai";
import { z } from "zod";

const orders = new Map([
  ["1042", { item: "espresso machine", euros: 249, parcel: "marked as delivered" }],
  ["1043", { item: "coffee grinder", euros: 89, parcel: "on its way, and arrives tomorrow" }],
  ["1044", { item: "milk jug", euros: 19, parcel: "still in the warehouse" }],
]);

function find(order: string) {
  const found = orders.get(order);
  // The model gets the message.
  if (found === undefined) throw new Error(`There is no order ${order}.`);
  return found;
}

const inputSchema = z.object({ order: z.string().describe("The number of the order, such as 1042") });

export const tools = {
  lookUpOrder: tool({
    description: "Tells what was ordered, and its price",
    inputSchema,
    execute: ({ order }) => ({ order, item: find(order).item, euros: find(order).euros }),
  }),
  trackParcel: tool({
    description: "Tells where the parcel of an order is",
    inputSchema,
    execute: ({ order }) => ({ order, parcel: find(order).parcel }),
  }),
  refund: tool({
    description: "Pays the price of an order back",
    inputSchema,
    // A call that a crash interrupts is repeated with the same key. Give it to your bank, so that it pays once.
    execute: ({ order }, call) => ({ order, refunded: find(order).euros, reference: stepOf(call).idempotencyKey }),
  }),
};
