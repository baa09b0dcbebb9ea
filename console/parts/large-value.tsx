/** A large value or bytes: the size and the beginning, more of it on request, and a download. */
import { useState } from "preact/hooks";
import type { Bytes, Reference } from "../../protocol/large-values.js";
import { byteCountText, referenceText } from "../../protocol/value-text.js";
import { fromBase64 } from "../../sdk/values/bytes.js";
import { excerpt } from "../data/json.js";
import { requester } from "../data/session.js";
import { showError } from "./dialog.js";
import { Button } from "./page.js";

const firstBytes = 10_000;
/** A browser draws more text only slowly. */
const shownBytesMax = 640_000;
/** The browser has begun to save the file by then. */
const urlLifeMs = 60_000;

export function LargeValue({ reference }: { reference: Reference }) {
  const [shown, setShown] = useState({ bytes: 0, text: "" });
  const { $slct: key, bytes, binary, codec } = reference;
  const isText = !binary && codec === undefined;
  const nextBytes = Math.min(bytes, shownBytesMax, Math.max(firstBytes, 4 * shown.bytes));
  const showMore = () => readBeginning(key, nextBytes).then((text) => setShown({ bytes: nextBytes, text }), showError);
  const download = async () => save(await (await open(key)).blob(), isText ? "value.json" : "value.bin");
  const longer = `<${byteCountText(bytes)}> ${shown.text}${shown.bytes < bytes ? "…" : ""}`;
  return (
    <span class="large">
      {shown.bytes > 0 ? longer : referenceText(reference)}{" "}
      {isText && nextBytes > shown.bytes && <Button text="Show more" look="quiet" run={showMore} />}
      <Button text="Download" look="quiet" run={() => download().catch(showError)} />
    </span>
  );
}

export function SmallBytes({ value }: { value: Bytes }) {
  const download = () => save(new Blob([fromBase64(value.base64) as Uint8Array<ArrayBuffer>]), "value.bin");
  return (
    <span class="large">
      {excerpt(value)} <Button text="Download" look="quiet" run={download} />
    </span>
  );
}

/** A link could not send the token, so the page makes the request. */
function open(key: string): Promise<Response> {
  return requester.transport.open({ method: "GET", path: `/value/${key}` });
}

async function readBeginning(key: string, bytes: number): Promise<string> {
  const reader = (await open(key)).body?.getReader();
  const decoder = new TextDecoder();
  let text = "";
  for (let left = bytes; reader && left > 0;) {
    const { value } = await reader.read();
    if (value === undefined) break;
    text += decoder.decode(value.subarray(0, left), { stream: true });
    left -= value.length;
  }
  await reader?.cancel();
  return text;
}

function save(content: Blob, name: string): void {
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), urlLifeMs);
}
