/**
 * Says what an error response of S3 or a broken connection means, and whether another attempt can help.
 *
 * Source: the list of error codes in the API reference of Amazon S3. Other servers add a few codes of their own.
 */
import type { StoreErrorKind } from "../store.ts";
import { isRegion } from "./address.ts";
import type { Incoming } from "./exchange.ts";
import { textOf } from "./xml.ts";

export interface Failure {
  readonly kind: StoreErrorKind;
  /** The cause and what to do. In the message, this follows a colon. */
  readonly text: string;
  /** What the server or the system said. It may repeat a secret. */
  readonly detail: string;
  readonly isPassing?: true;
  /** The store has not responded within the time limit. */
  readonly isSilent?: true;
  /** The credentials have expired, so new ones can help. */
  readonly isExpired?: true;
  /** The store takes an upload only with a checksum. */
  readonly wantsChecksum?: true;
  /** The region of the bucket, if the response names one. */
  readonly region?: string | undefined;
}

type Meaning = Omit<Failure, "detail">;

const busy: Meaning = { kind: "unreachable", text: "the store is busy or failing. Try again later", isPassing: true };
const damaged: Meaning = {
  kind: "unreachable",
  text: "the upload was damaged on its way. Check the network and proxies",
  isPassing: true,
};
const full: Meaning = { kind: "full", text: "the store or its quota is full. Free some space, or raise the quota" };
const expired: Meaning = {
  kind: "credentials",
  text: "the session token has expired. Renew it, or use a role",
  isExpired: true,
};
const badToken: Meaning = { kind: "credentials", text: "the session token is wrong. Check AWS_SESSION_TOKEN" };
const unknownKey: Meaning = {
  kind: "credentials",
  text: "the store does not know the access key. Check AWS_ACCESS_KEY_ID and the endpoint. A temporary key also needs AWS_SESSION_TOKEN",
};
const denied: Meaning = {
  kind: "denied",
  text: "access is denied. Check that the bucket exists, and that the credentials may list it, and get, put and delete objects under this prefix",
};
const notS3: Meaning = { kind: "refused", text: "the endpoint does not respond as S3 does. Check its host and port" };

const byCode = new Map<string, Meaning>(
  Object.entries({
    NoSuchBucket: {
      kind: "no_bucket",
      text: "the bucket does not exist. Create it, or check its name and the endpoint",
    },
    InvalidBucketName: { kind: "bad_url", text: "the store does not allow this name for a bucket. Check the URL" },
    KeyTooLongError: { kind: "bad_url", text: "the key is too long. Choose a shorter prefix" },
    InvalidObjectState: {
      kind: "refused",
      text: "the object is in cold storage. Restore it there, and keep this prefix out of the rules that move objects",
    },
    InvalidAccessKeyId: unknownKey,
    SignatureDoesNotMatch: {
      kind: "credentials",
      text: "the signature is wrong. Check AWS_SECRET_ACCESS_KEY, and that no proxy changes the host or the path",
    },
    ExpiredToken: expired,
    TokenRefreshRequired: expired,
    InvalidToken: badToken,
    InvalidTokenId: badToken,
    InternalError: busy,
    ServiceUnavailable: busy,
    RequestTimeout: busy,
    OperationAborted: busy,
    SlowDown: busy,
    BadDigest: damaged,
    IncompleteBody: damaged,
    XAmzContentSHA256Mismatch: damaged,
    QuotaExceeded: full,
    InsufficientCapacity: full,
    XMinioStorageFull: full,
    XMinioAdminBucketQuotaExceeded: full,
  } satisfies Record<string, Meaning>),
);

const errorBytesMax = 64 * 1024;

export function errorCodeOf({ body }: Incoming): string | undefined {
  return textOf(body.toString("utf8", 0, errorBytesMax), "Code");
}

/** @param signedRegion the region that the request named */
export function failureOfResponse(response: Incoming, signedRegion: string): Failure {
  const { status, headers, body } = response;
  const xml = body.toString("utf8", 0, errorBytesMax);
  const code = textOf(xml, "Code");
  const detail = [`HTTP ${status}`, code, textOf(xml, "Message")].filter(Boolean).join(", ");
  const region = String(headers["x-amz-bucket-region"] ?? textOf(xml, "Region") ?? "");
  if ([301, 307, 400].includes(status) && isRegion(region) && region !== signedRegion) {
    const text = `the bucket is in the region ${region}. Add ?region=${region} to the URL, and check the endpoint`;
    return { kind: "refused", text, detail, region };
  }
  // Amazon S3 has no code of its own for this demand of Object Lock.
  if (status === 400 && /content-?md5|checksum/i.test(detail) && /required|missing/i.test(detail))
    return { kind: "refused", text: "the store demands a checksum", detail, wantsChecksum: true };
  if (code === "RequestTimeTooSkewed") return { ...wrongClock(headers.date), detail };
  return { ...(byCode.get(code ?? "") ?? meaningOfStatus(status, code)), detail };
}

function meaningOfStatus(status: number, code: string | undefined): Meaning {
  if (status === 507) return full;
  if ([408, 429].includes(status) || (status >= 500 && status !== 501)) return busy;
  if (status >= 300 && status < 400)
    return {
      kind: "refused",
      text: "the endpoint redirects to another one. Check its scheme, its host and the region",
    };
  if (status === 413)
    return { kind: "refused", text: "the object is too large for the store or a proxy. Raise that limit" };
  if (code === undefined) return notS3;
  if (status === 401) return unknownKey;
  return status === 403 ? denied : { kind: "refused", text: "the store refuses the request" };
}

function wrongClock(serverDate: string | undefined): Meaning {
  const minutes = Math.round((Date.now() - Date.parse(serverDate ?? "")) / 60_000);
  const difference = `${Math.abs(minutes)} minutes ${minutes > 0 ? "ahead of" : "behind"}`;
  const text = `the clock of this machine is ${minutes ? difference : "too far from"} that of the store. Set the clocks`;
  return { kind: "refused", text };
}

/** A response with a good status whose content is not what the request asked for. */
export function failureOfContent(response: Incoming, signedRegion: string): Failure {
  // S3 may send its status before it knows the outcome, and then reports a failure in the body.
  if (errorCodeOf(response) !== undefined) return failureOfResponse(response, signedRegion);
  const { status, body } = response;
  const isList = body.includes("<ListBucketResult");
  if (!isList) return { ...notS3, detail: `HTTP ${status}` };
  const text = "its list is cut off or malformed. Check that the store supports ListObjectsV2";
  return { kind: "unreachable", text, detail: `HTTP ${status}`, isPassing: true };
}

export function failureOfConnection(error: unknown, { origin }: URL): Failure {
  const { code = "", message } = error as NodeJS.ErrnoException;
  const detail = message.includes(code) ? message.trim() : [code, message].filter(Boolean).join(", ");
  if (code.startsWith("HPE_")) return { ...notS3, detail };
  if (code === "EMSGSIZE")
    return { kind: "refused", text: "the response is too large to be one of slct's objects", detail };
  if (code === "EPROTO" || code.startsWith("ERR_SSL_"))
    return {
      kind: "refused",
      text: `${origin} does not speak TLS. Check the scheme and the port of the endpoint`,
      detail,
    };
  if (/CERT|SIGNATURE/.test(code)) {
    const text = `the certificate of ${origin} is not trusted. Check the endpoint, or name its authority in NODE_EXTRA_CA_CERTS`;
    return { kind: "refused", text, detail };
  }
  const text = `${origin} does not respond. Check the endpoint and the network`;
  return { kind: "unreachable", text, detail, isPassing: true, ...(code === "ETIMEDOUT" && { isSilent: true }) };
}
