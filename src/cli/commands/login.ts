/**
 * `slct login` and `slct logout`. Their code is loaded on demand, so that other commands start no slower.
 */
import type { Command } from "@commander-js/extra-typings";

export function addLogin(program: Command): void {
  program
    .command("login")
    .description("sign in at the issuer of the cluster, with a code that you confirm in a browser")
    .action(async (_, command) => (await import("../login/actions.ts")).logIn(command));
  program
    .command("logout")
    .description("delete your sign-in for this cluster, and revoke it at the issuer")
    .action(async (_, command) => (await import("../login/actions.ts")).logOut(command));
}
