/**
 * Checks tables of LevelDB, which does not verify their checksums. A flipped bit in the filter of a table hides records
 * from reads by key. One in the index can end the process, and so can one in the records when tables are merged.
 *
 * A table is `blocks of records · filter · list of filters · index · footer`. Each block is followed by the kind of its
 * compression (1 byte) and a checksum (4 bytes). The footer says where the index and the list of filters are.
 * Source: doc/table_format.md of LevelDB.
 */
import { open } from "node:fs/promises";
import { damaged, readErrorOf } from "../../disk/storage-error.ts";
import { checksumOf, NumberReader } from "./format.ts";
import { uncompress } from "./snappy.ts";

const footerBytes = 48;
const magic = 0xdb4775248b80fb57n;
const blockTrailerBytes = 5;
const compressedKind = 1;

/** Where a block is. */
interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/**
 * Checks the filter and the index, or the whole table.
 * @throws StorageError `corrupt`
 */
export async function checkTable(file: string, { whole }: { readonly whole: boolean }): Promise<void> {
  const handle = await open(file);
  try {
    const { size } = await handle.stat();
    // The records are 50 times as long as the rest.
    const content = whole ? await handle.readFile() : undefined;
    const read = async (offset: number, length: number): Promise<Buffer> =>
      content?.subarray(offset, offset + length) ??
      (await handle.read(Buffer.allocUnsafe(length), 0, length, offset)).buffer;
    await checkBlocks(file, size, read, whole);
  } catch (error) {
    throw readErrorOf(error, "a table cannot be read", { file });
  } finally {
    await handle.close();
  }
}

async function checkBlocks(
  file: string,
  size: number,
  read: (offset: number, length: number) => Promise<Buffer>,
  whole: boolean,
): Promise<void> {
  const footerAt = size - footerBytes;
  if (footerAt < 0) throw damaged("store", "a table is too short", { file });
  /** A block with its trailer. */
  const readBlock = async ({ offset, size }: BlockHandle): Promise<Buffer> => {
    if (!(offset + size + blockTrailerBytes <= footerAt))
      throw damaged("store", "the index of a table is unreadable", { file, offset: footerAt });
    const block = await read(offset, size + blockTrailerBytes);
    if (checksumOf(block, 0, size + 1) !== block.readUInt32LE(size + 1))
      throw damaged("store", "a part of a table is not what was stored", { file, offset });
    return block;
  };
  const footer = await read(footerAt, footerBytes);
  if (footer.readBigUInt64LE(footerBytes - 8) !== magic)
    throw damaged("store", "the end of a table is missing", { file, offset: footerAt });
  const numbers = new NumberReader(footer);
  const filters = await readBlock(nextPlace(numbers));
  const index = await readBlock(nextPlace(numbers));
  for (const place of [...placesIn(filters), ...(whole ? placesIn(index) : [])]) await readBlock(place);
}

function nextPlace(numbers: NumberReader): BlockHandle {
  return { offset: numbers.next(), size: numbers.next() };
}

/**
 * The places in an index or in the list of filters. An entry is `0 · length of the key · length of the place · key ·
 * place`. After the entries come the offset of each and their count, 4 bytes each.
 */
function placesIn(stored: Buffer): BlockHandle[] {
  const content = stored.subarray(0, -blockTrailerBytes);
  const block = stored[content.length] === compressedKind ? uncompress(content) : content;
  const count = block.readUInt32LE(block.length - 4);
  const end = block.length - 4 * (count + 1);
  const places: BlockHandle[] = [];
  for (const numbers = new NumberReader(block); numbers.at < end;) {
    numbers.next();
    const keyBytes = numbers.next();
    numbers.next();
    numbers.at += keyBytes;
    places.push(nextPlace(numbers));
  }
  return places;
}
