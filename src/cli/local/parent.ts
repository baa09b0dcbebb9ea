/**
 * Notices the end of the parent process.
 */
const checkMs = 200;
const parent = process.ppid;

/** Calls `use` once. It does not keep this process alive. */
export function onOrphaned(use: () => unknown): void {
  const timer = setInterval(() => {
    if (hasParent()) return;
    clearInterval(timer);
    use();
  }, checkMs).unref();
}

/** POSIX gives an orphan a new parent. Windows keeps the ID of the old one. */
function hasParent(): boolean {
  if (process.platform !== "win32") return process.ppid === parent;
  try {
    return process.kill(parent, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}
