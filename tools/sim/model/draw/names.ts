/**
 * The few names that random commands use, so that they often concern the same states and channels.
 */

/** One name is a prefix of another, and two have the greatest length and differ only at their end. */
export const ids = ["заказ", "заказ/👩‍👩‍👧‍👦", ...[1, 2].map((n) => `${"订单处理".repeat(42)}-${n}`), "order-17"] as const;
export const chans = ["支払い", "платежи/".repeat(17), "x"] as const;
/** States that are also runs with a result channel. */
export const runs = ["заказ", "order-17"] as const;
