/**
 * URLs of stores, and the URLs of requests that follow from them. Nothing is sent.
 */
import { expect, test } from "vitest";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { parseAddress, requestUrl } from "../../../cluster/object-store/s3/address.ts";

const minio = { AWS_ENDPOINT_URL: "http://minio:9000" };

test.for([
  ["s3://acme", {}, "https://acme.s3.us-east-1.amazonaws.com/k"],
  ["s3://acme/a b/c+d/", { AWS_DEFAULT_REGION: "eu-west-1" }, "https://acme.s3.eu-west-1.amazonaws.com/a%20b/c%2Bd/k"],
  [
    "s3://acme",
    { AWS_REGION: "eu-west-2", AWS_DEFAULT_REGION: "eu-west-1" },
    "https://acme.s3.eu-west-2.amazonaws.com/k",
  ],
  ["s3://acme?region=cn-north-1", { AWS_REGION: "eu-west-2" }, "https://acme.s3.cn-north-1.amazonaws.com.cn/k"],
  ["s3://acme.com/p", {}, "https://s3.us-east-1.amazonaws.com/acme.com/p/k"],
  ["s3://Old_Name", {}, "https://s3.us-east-1.amazonaws.com/Old_Name/k"],
  ["s3://acme?style=path", { AWS_ENDPOINT_URL: "" }, "https://s3.us-east-1.amazonaws.com/acme/k"],
  ["s3://acme", minio, "http://minio:9000/acme/k"],
  ["s3://acme?style=host", minio, "http://acme.minio:9000/k"],
  ["s3://acme", { ...minio, AWS_ENDPOINT_URL_S3: "http://[::1]:9000/" }, "http://[::1]:9000/acme/k"],
  ["s3://acme/p?endpoint=https://example.com/storage/s3", minio, "https://example.com/storage/s3/acme/p/k"],
] as const)("%s with %j", ([url, env, expected]) => {
  const address = parseAddress(url, env);
  expect(requestUrl(address, `${address.prefix}k`).href).toBe(expected);
});

test("the URL of a store has no parameters and no final slash", () => {
  expect(openObjectStore("s3://acme/a/?region=auto", {}).url).toBe("s3://acme/a");
  expect(openObjectStore("s3://acme/", {}).url).toBe("s3://acme");
});

test.for([
  ["backups", "s3://BUCKET/PREFIX or file:FOLDER"],
  ["https://me:hunter2@example.com/acme", "?endpoint=https://HOST"],
  ["file:", "Name a folder"],
  ["file://backups/today", "file:relative/path"],
  ["s3://", "Write s3://BUCKET/PREFIX"],
  ["s3://minio:9000/acme", "A bucket follows s3://, not a server"],
  ["s3://KEY:hunter2@acme", "must not contain credentials"],
  ["s3://KEY:hunter2/more@acme", "must not contain credentials"],
  ["s3://acme?endpoint=https://me:hunter2@example.com", "must not contain credentials"],
  ["s3://acme?secret=hunter2", "only these parameters: endpoint, region, style"],
  ["s3://acme/a/../b", "a part of it is . or .."],
  ["s3://acme?endpoint=minio:9000", "must be https://HOST[:PORT]"],
  ["s3://acme?region=example.com/", "a name such as eu-west-1"],
  ["s3://acme?style=virtual", "?style=path or ?style=host"],
  ["s3://acme?style=host&endpoint=http://127.0.0.1:9000", "IP address"],
  ["s3://Old_Name?style=host", "cannot be part of a host name"],
] as const)("%s is refused, and its secret is not repeated", ([url, advice]) => {
  const open = () => openObjectStore(url, {});
  expect(open).toThrow(
    expect.objectContaining({ kind: "bad_url", message: expect.stringContaining(advice) as string }),
  );
  expect(open).not.toThrow("hunter2");
});
