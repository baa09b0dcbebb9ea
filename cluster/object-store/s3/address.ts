/**
 * Reads an `s3:` URL and the variables of AWS, and makes the URLs of requests.
 *
 * No message repeats a wrong URL, because a user may have put a secret into it.
 */
import { flawOf } from "../keys.ts";
import { StoreError } from "../store.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Address {
  /** `s3://bucket/prefix`, without parameters. */
  readonly url: string;
  readonly bucket: string;
  /** Empty, or ends with `/`. */
  readonly prefix: string;
  readonly region: string;
  /** Undefined for AWS, whose endpoint depends on the region. */
  readonly endpoint: URL | undefined;
  /** Where a request names the bucket. */
  readonly style: "path" | "host";
}

const parameterNames = ["endpoint", "region", "style"];
const keysAdvice = "Put the keys into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.";

const badUrl = (message: string) => new StoreError("bad_url", message);

/** @throws StoreError `bad_url` */
export function parseAddress(url: string, env: Environment): Address {
  const [, bucket = "", path = "", query = ""] = /^s3:\/\/([^/?]*)\/?([^?]*)\??(.*)$/s.exec(url) ?? [];
  checkBucket(bucket, url);
  const prefix = prefixOf(path);
  const parameters = parametersOf(query);
  const endpoint = endpointOf(parameters.get("endpoint") || env["AWS_ENDPOINT_URL_S3"] || env["AWS_ENDPOINT_URL"]);
  const region = parameters.get("region") || env["AWS_REGION"] || env["AWS_DEFAULT_REGION"] || "us-east-1";
  if (!isRegion(region))
    throw badUrl("The region of the store must be a name such as eu-west-1. Check ?region= and AWS_REGION.");
  const style = styleOf(parameters.get("style"), bucket, endpoint);
  return { url: `s3://${bucket}/${prefix}`.slice(0, -1), bucket, prefix, region, endpoint, style };
}

export function isRegion(text: string): boolean {
  return /^[a-z0-9][\w-]{0,62}$/i.test(text);
}

/** @param key includes the prefix. It is empty for the bucket itself. */
export function requestUrl(address: Address, key: string, query: Readonly<Record<string, string>> = {}): URL {
  const { bucket, region, style } = address;
  const domain = region.startsWith("cn-") ? "amazonaws.com.cn" : "amazonaws.com";
  const { protocol, host, pathname } = address.endpoint ?? new URL(`https://s3.${region}.${domain}`);
  const parts = [...(style === "path" ? [bucket] : []), ...(key === "" ? [] : key.split("/"))];
  const path = `${pathname.replace(/\/+$/, "")}/${parts.map(encode).join("/")}`;
  const url = new URL(`${protocol}//${style === "host" ? `${bucket}.` : ""}${host}${path}`);
  url.search = Object.entries(query)
    .map(([name, value]) => `${name}=${encode(value)}`)
    .join("&");
  return url;
}

/** Encodes as a signature does (RFC 3986). A bare `+` would be signed as a space. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
}

function checkBucket(bucket: string, url: string): void {
  if (/^[a-z0-9][\w.-]{0,254}$/i.test(bucket)) return;
  if (url.includes("@")) throw badUrl(`The URL of a store must not contain credentials. ${keysAdvice}`);
  if (bucket.includes(":"))
    throw badUrl("A bucket follows s3://, not a server. Write s3://BUCKET/PREFIX?endpoint=https://HOST:PORT");
  throw badUrl("Write s3://BUCKET/PREFIX. The name of a bucket has letters, digits, dots and hyphens.");
}

/** As in the tools of AWS, the prefix is not percent-encoded. */
function prefixOf(path: string): string {
  const prefix = path.replace(/\/+$/, "");
  if (prefix === "") return "";
  const flaw = flawOf(prefix);
  if (flaw !== undefined) throw badUrl(`The prefix in the URL of the store cannot be used: ${flaw}.`);
  return `${prefix}/`;
}

function parametersOf(query: string): URLSearchParams {
  const parameters = new URLSearchParams(query);
  if ([...parameters.keys()].every((name) => parameterNames.includes(name))) return parameters;
  throw badUrl(`The URL of a store has only these parameters: ${parameterNames.join(", ")}. ${keysAdvice}`);
}

function endpointOf(text: string | undefined): URL | undefined {
  if (!text) return undefined;
  const endpoint = URL.canParse(text) ? new URL(text) : undefined;
  if (endpoint === undefined || !/^https?:$/.test(endpoint.protocol) || endpoint.search !== "") {
    const advice = "Check ?endpoint=, AWS_ENDPOINT_URL_S3 and AWS_ENDPOINT_URL.";
    throw badUrl(`The endpoint of the store must be https://HOST[:PORT] or http://HOST[:PORT]. ${advice}`);
  }
  if (endpoint.username !== "" || endpoint.password !== "")
    throw badUrl(`The endpoint of the store must not contain credentials. ${keysAdvice}`);
  return endpoint;
}

/** Most other servers have no DNS name for each bucket. The certificate of AWS covers no bucket with a dot. */
function styleOf(wanted: string | null, bucket: string, endpoint: URL | undefined): Address["style"] {
  const isHostName = /^[a-z0-9][a-z0-9.-]*[a-z0-9]$/.test(bucket);
  if (wanted === null) return endpoint === undefined && isHostName && !bucket.includes(".") ? "host" : "path";
  if (wanted === "path") return wanted;
  if (wanted !== "host") throw badUrl("The style of a store is ?style=path or ?style=host.");
  if (!isHostName) throw badUrl(`The bucket ${bucket} cannot be part of a host name. Use ?style=path.`);
  if (/^(\[.*\]|[\d.]+)$/.test(endpoint?.hostname ?? ""))
    throw badUrl("An endpoint that is an IP address has no host name for each bucket. Use ?style=path.");
  return wanted;
}
