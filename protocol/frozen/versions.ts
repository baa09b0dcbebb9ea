/**
 * The cluster version decides which records, commands and frames the members write, so that nodes of two releases can be in
 * one cluster. It is a setting in the log: it rises when every member knows the next version, and never falls.
 */

/** The oldest cluster version in which nodes serve requests. An older cluster rises to it first (migrations/). */
export const oldestVersion = 5;
/** The newest cluster version that this program knows. A cluster rises to it unless `--cluster-version-max` holds it back. */
export const newestVersion = 5;
