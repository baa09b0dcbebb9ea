/** A large value or bytes: the size and the beginning, more of it on request, and a download. */
import { useState } from "preact/hooks";
import { isBytes, type Bytes, type Reference } from "../../protocol/large-values.ts";
import { byteCountText } from "../../runs/views/value-text.ts";
import { fromBase64 } from "../../sdk/values/stored/bytes.ts";
import { excerpt } from "../data/json.ts";
import { requester } from "../data/session.ts";
import { showError } from "./dialog.tsx";
import { Button } from "./page.tsx";

/** The page shows at most this many characters, because a browser draws long texts slowly. */
const shownLengthMax = 100_000;
/** The address of a download is released after this time, when the browser has begun to save the file. */
const urlLifeMs = 60_000;

export function LargeValue({ value }: { value: Reference | Bytes }) {
  const [longer, setLonger] = useState<string>();
  const isText = !isBytes(value) && !value.binary && value.codec === undefined;
  const download = async () => save(await (await open(value)).arrayBuffer(), isText ? "value.json" : "value.bin");
  return (
    <span class="large">
      {longer ?? excerpt(value, Infinity)}{" "}
      {isText && !longer && <Button text="Show more" look="quiet" run={() => more(value).then(setLonger, showError)} />}
      <Button text="Download" look="quiet" run={() => download().catch(showError)} />
    </span>
  );
}

/** A link could not send the token, so the page makes the request. */
function open(value: Reference | Bytes): Promise<Response> {
  if (isBytes(value)) return Promise.resolve(new Response(fromBase64(value.base64) as Uint8Array<ArrayBuffer>));
  return requester.transport.open({ method: "GET", path: `/value/${value.$slct}` });
}

async function more(reference: Reference): Promise<string> {
  const reader = (await open(reference)).body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  for (let read = await reader?.read(); read?.value && text.length < shownLengthMax; read = await reader?.read())
    text += read.value;
  await reader?.cancel();
  return `<${byteCountText(reference.bytes)}> ${text.slice(0, shownLengthMax)}…`;
}

function save(content: ArrayBuffer, name: string): void {
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), urlLifeMs);
}
