/**
 * Keeps secrets out of messages, which often repeat what was given in the wrong place.
 */

/** `text` without tokens, callback secrets, private keys, and the passwords of URLs. */
export function hideSecrets(text: string): string {
  return text
    .replace(/slct_[\w-]{20,}/g, "slct_…")
    .replace(/whsec_[\w+/=-]{20,}/g, "whsec_…")
    .replace(/(-----BEGIN [A-Z ]*PRIVATE KEY-----)[^-]*/g, "$1…")
    .replace(/(:\/\/[^\s/:]*:)[^\s/]*@/g, "$1…@");
}
