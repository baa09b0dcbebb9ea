/**
 * Uncompresses a block that LevelDB compressed with Snappy.
 * Source: format_description.txt of Snappy.
 */
import { NumberReader } from "./format.ts";

/** @param compressed bytes whose checksum was verified */
export function uncompress(compressed: Buffer): Buffer {
  const numbers = new NumberReader(compressed);
  const result = Buffer.alloc(numbers.next());
  let { at } = numbers;
  let end = 0;
  while (at < compressed.length) {
    const tag = compressed[at++] ?? 0;
    const upper = tag >> 2;
    const kind = tag & 3;
    if (kind === 0) {
      // Bytes as they are. A length above 60 is in the next one to four bytes.
      const lengthBytes = Math.max(0, upper - 59);
      const length = 1 + (lengthBytes === 0 ? upper : compressed.readUIntLE(at, lengthBytes));
      at += lengthBytes;
      end += compressed.copy(result, end, at, at + length);
      at += length;
      continue;
    }
    // A copy of earlier bytes, which may overlap with what it makes.
    const length = kind === 1 ? 4 + (upper & 7) : 1 + upper;
    const offsetBytes = kind === 3 ? 4 : kind;
    const distance = compressed.readUIntLE(at, offsetBytes) + (kind === 1 ? (upper >> 3) * 256 : 0);
    at += offsetBytes;
    for (const copied = end + length; end < copied; end++) result[end] = result[end - distance] ?? 0;
  }
  return result;
}
