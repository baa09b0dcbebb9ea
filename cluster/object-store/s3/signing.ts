/**
 * Signs a request with AWS Signature Version 4. The signature covers the hashes of the body, so the store refuses an
 * upload that was damaged on its way.
 */
import { createHash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { AwsV4Signer } from "aws4fetch";
import type { Credentials } from "./credentials.ts";
import type { Outgoing } from "./exchange.ts";

/** A node must respond to its peers while it hashes a large object, so it hashes only this many bytes at a time. */
const bytesPerTurnMax = 1024 * 1024;

/** Some servers check only the MD5, and a bucket with Object Lock demands it. */
export async function contentHeaders(body: Uint8Array | undefined): Promise<Record<string, string>> {
  const sha256 = createHash("sha256");
  if (body === undefined) return { "x-amz-content-sha256": sha256.digest("hex") };
  const md5 = createHash("md5");
  for (let at = 0; at < body.length; at += bytesPerTurnMax) {
    if (at > 0) await nextTurn();
    const slice = body.subarray(at, at + bytesPerTurnMax);
    sha256.update(slice);
    md5.update(slice);
  }
  return {
    "x-amz-content-sha256": sha256.digest("hex"),
    "content-md5": md5.digest("base64"),
    "content-type": "application/octet-stream",
  };
}

/**
 * The MD5 of a stream is not known in time. A bucket with Object Lock demands the checksum in its place. Other stores do not
 * get it, because not all of them know that header.
 */
export function streamHeaders(sha256: string, hasChecksum: boolean): Record<string, string> {
  return {
    "x-amz-content-sha256": sha256,
    ...(hasChecksum && { "x-amz-checksum-sha256": Buffer.from(sha256, "hex").toString("base64") }),
    "content-type": "application/octet-stream",
  };
}

export async function sign(outgoing: Outgoing, credentials: Credentials, region: string): Promise<Outgoing> {
  const { method, url, headers } = outgoing;
  const { accessKeyId, secretAccessKey, sessionToken = "" } = credentials;
  const request = { method, url: url.href, headers, service: "s3", region };
  const signed = await new AwsV4Signer({ ...request, accessKeyId, secretAccessKey, sessionToken }).sign();
  return { ...outgoing, headers: Object.fromEntries(signed.headers as Iterable<[string, string]>) };
}
