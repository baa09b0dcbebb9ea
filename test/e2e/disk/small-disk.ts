/**
 * A small file system for one member. It is in a mount namespace of the cluster's processes, so no other process sees
 * it, and the kernel removes it when the last of them ends.
 */
import { spawnSync } from "node:child_process";

/** As root, or as root of a new user namespace, if the system allows that. */
const ways: readonly (readonly string[])[] = [["--mount"], ["--user", "--map-root-user", "--mount"]];
const findWay = () =>
  ways.find((flags) => spawnSync("unshare", [...flags, "mount", "-t", "tmpfs", "tmpfs", "/mnt"]).status === 0);

export function canMountSmallDisk(): boolean {
  return findWay() !== undefined;
}

/** @returns a prefix for a command. For that command, `place` is an empty file system of this size. */
export function withSmallDisk(place: string, bytes: number): readonly string[] {
  const mount = `mkdir -p "$1" && mount -t tmpfs -o size=$2,mode=0700 tmpfs "$1" && shift 2 && exec "$@"`;
  return ["unshare", ...(findWay() ?? []), "sh", "-c", mount, "sh", place, String(bytes)];
}

/** @returns a prefix for a command. That command sees the same small file systems as process `pid`. */
export function withDisksOf(pid: number): readonly string[] {
  const user = findWay()?.includes("--user") === true ? ["--user", "--preserve-credentials"] : [];
  return ["nsenter", "--target", String(pid), "--mount", ...user];
}

/** The path that other processes can use for a file that process `pid` sees at `path`. */
export function fileOf(pid: number, path: string): string {
  return `/proc/${pid}/root${path}`;
}
