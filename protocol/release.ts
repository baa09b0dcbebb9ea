/** The release of this program. It equals the version in package.json, which a bundled SDK cannot read. */
export const release = "0.6.0";
