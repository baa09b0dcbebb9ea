/**
 * Names as people give them: many scripts, marks that combine, emoji, long common beginnings, lengths up to the limit.
 */

/** Three bytes a character first, one byte last: what grows with its longest text so far meets them before it has grown. */
const words = [
  "订单处理",
  "注文の確認",
  "주문 확인",
  "Größe/Übermaß",
  "Ελληνικά",
  "заказ-42",
  "הזמנה",
  "طلب رقم ٧",
  "ऑर्डर",
  "คำสั่งซื้อ",
  "e\u0301te\u0301",
  "👩‍👩‍👧‍👦🇩🇪",
  "𠮷野家",
  "\uff21\uffee",
  "order-17",
];

/** Repeats `word` up to `bytes` of UTF-8, never half a character. */
function fill(word: string, bytes: number): string {
  let text = "";
  for (let left = bytes; ;) {
    for (const character of word) {
      left -= Buffer.byteLength(character);
      if (left < 0) return text;
      text += character;
    }
  }
}

/** One name in so many is as long as it may be. */
const longEvery = 9;

/**
 * The name number `n`: different numbers have different names, in changing scripts. Long ones differ only at their end.
 */
export function nameOf(n: number, bytesMax: number): string {
  const word = words[n % words.length] ?? "";
  const end = `-${n}`;
  return fill(word, n % longEvery === 0 ? bytesMax - end.length : Buffer.byteLength(word)) + end;
}

/** Each word by itself, and filled up to each length from `step` bytes to `bytesMax`, the shortest first. */
export function namesOfPeople(bytesMax: number, step = 7): string[] {
  const names = new Set(words);
  for (let bytes = step; bytes <= bytesMax; bytes += step) for (const word of words) names.add(fill(word, bytes));
  names.delete("");
  return [...names];
}
