/**
 * `slct completion`: scripts that ask `slct complete` for the next word, and offer files if it has none.
 *
 * The scripts of the library never offer files, and its script for bash needs the package bash-completion.
 */
import tab from "@bomb.sh/tab/commander";
import type { Command } from "@commander-js/extra-typings";

/** `slct complete` prints a word, a tab and a description on each line, and a last line that begins with a colon. */
const scripts: Readonly<Record<string, string>> = {
  bash: `_slct() {
  COMPREPLY=($(slct complete -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null | grep -v '^:' | cut -f1))
}
complete -o default -F _slct slct`,
  zsh: `_slct() {
  local -a found=(\${(f)"$(slct complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null | grep -v '^:' | tr '\\t' :)"})
  _describe slct found || _files
}
(( $+functions[compdef] )) || { autoload -U compinit && compinit -i }
compdef _slct slct`,
  fish: `function __slct
  set -l word (commandline -ct)
  slct complete -- (commandline -opc)[2..] "$word" 2>/dev/null | string match -v ':*'; or __fish_complete_path "$word"
end
complete -c slct -f -a '(__slct)'`,
};

/** Call it after all commands that it should complete are added. */
export function addCompletion(program: Command): void {
  const library = tab(program as never, { completionCommandName: "completion" });
  const command = program.commands.find((one) => one.name() === "completion");
  command?.description("print a script that completes commands and options").action(() => {
    const [shell = ""] = command.args;
    const script = scripts[shell];
    if (script === undefined) library.setup("slct", "slct", shell);
    else process.stdout.write(`${script}\n`);
  });
}
