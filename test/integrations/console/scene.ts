/** A shop with each kind of finding. */
import type { Client } from "../../../sdk/client.ts";

export const receiving = (Chan: string) => ({ Selects: [{ ID: "in", Cases: [{ Op: 1 as const, Chan }] }] });
export const sending = (Chan: string, Data: string) => ({
  Selects: [{ ID: "out", Cases: [{ Op: 2 as const, Chan, Data }] }],
});

export async function stage(client: Client): Promise<void> {
  await client.putState("refunds", { ...receiving("booked"), Own: ["refunded"] });
  await client.putState("ledger", { ...receiving("checked"), Own: ["booked"] });
  await client.putState("audit", { ...receiving("refunded"), Own: ["checked"] });
  const values = { Vars: { step: "approval" }, Data: { total: 1240, lines: ["stand", "train"] } };
  await client.putState("expense-318", { ...receiving("approved-318"), ...values, Labels: { team: "sales" } });
  await client.putState("mail-5520", { Failed: true });
  await client.makeChannel("resize", 4);
  for (let n = 1; n <= 9; n++) {
    await client.putState(`upload-${n}`, sending("resize", `photo-${n}`));
    await client.putState(`cart-${n}`, {
      Selects: [
        {
          ID: "remind",
          Cases: [
            { Op: 1, Chan: `bought-${n}` },
            { Op: 3, After: `${12 * n * n}m` },
          ],
        },
      ],
    });
  }
  await client.putState("resizer", receiving("resize"));
}
