/**
 * Programs of 0.4.0 take an encoded value for the reference of a large value, and try to download it.
 */
import { encodedMark } from "../../protocol/encoded-values.js";
import { SlctError } from "../../protocol/errors.js";

/** @throws SlctError `not_found`, after which a worker of 0.4.0 releases the run and logs the message */
export function refuseEncodedMark(key: string | undefined): void {
  if (key !== encodedMark) return;
  throw new SlctError("not_found", "This value is encoded, and is in no store. Upgrade the program that reads it.");
}
