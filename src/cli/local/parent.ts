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

/**
 * Lets the end of the parent process count as SIGTERM. npm passes that signal only to the shell of a script, and some shells,
 * such as dash, then end and leave the program running.
 */
export function endWithParent(): void {
  // On Windows `process.kill` does not run the handlers.
  onOrphaned(() => process.emit("SIGTERM", "SIGTERM") || process.kill(process.pid));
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
