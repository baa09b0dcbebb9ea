/**
 * A project that has installed the package: compiles programs against the built declarations.
 *
 * The project exists only for the compiler. Its `node_modules/slct` is this repository, other packages are those of this
 * repository, and it sees nothing else of it.
 */
import { join } from "node:path";
import ts from "typescript";

const root = join(import.meta.dirname, "../..");
const project = "/project";
const installed = `${project}/node_modules`;

export interface Compiled {
  /** Errors in the project and in the declarations of this package, but not in those of other packages. */
  readonly errors: readonly string[];
  /** The declarations of the program, if it asked for them. */
  readonly declarations: string;
}

/** Where a file of the project is on disk. */
function onDisk(path: string): string {
  if (!path.startsWith(installed)) return path;
  const name = path.slice(installed.length);
  return join(root, /^\/slct(\/|$)/.test(name) ? name.slice("/slct".length) : `node_modules${name}`);
}

/** Files that are parsed already: most are the same in all projects. */
const parsed = new Map<string, ts.SourceFile>();

function parse(path: string, text: string, how: ts.ScriptTarget | ts.CreateSourceFileOptions): ts.SourceFile {
  const key = JSON.stringify([path, how, path.startsWith(installed) || text]);
  const file = parsed.get(key) ?? ts.createSourceFile(path, text, how);
  parsed.set(key, file);
  return file;
}

/** The project with these `files`, given by name. Nothing is checked yet. */
export function programOf(files: Readonly<Record<string, string>>, settings: object): ts.Program {
  const { options, errors } = ts.convertCompilerOptionsFromJson(
    { strict: true, target: "es2023", ...settings },
    project,
  );
  const own = new Map(Object.entries(files).map(([name, text]) => [`${project}/${name}`, text]));
  const host = ts.createCompilerHost(options);
  Object.assign(host, {
    getCurrentDirectory: () => project,
    realpath: (path: string) => path,
    fileExists: (path: string) => own.has(path) || ts.sys.fileExists(onDisk(path)),
    directoryExists: (path: string) =>
      [...own.keys()].some((name) => name.startsWith(`${path}/`)) || ts.sys.directoryExists(onDisk(path)),
    getDirectories: (path: string) => ts.sys.getDirectories(onDisk(path)),
    readFile: (path: string) => own.get(path) ?? ts.sys.readFile(onDisk(path)),
    getSourceFile: (path: string, how: ts.ScriptTarget | ts.CreateSourceFileOptions) => {
      const text = own.get(path) ?? ts.sys.readFile(onDisk(path));
      return text === undefined ? undefined : parse(path, text, how);
    },
  } satisfies Partial<ts.CompilerHost>);
  const rootNames = [...own.keys()].filter((name) => !name.endsWith("package.json"));
  return ts.createProgram({ rootNames, options, host, configFileParsingDiagnostics: errors });
}

/** Compiles the `files` of a project, given by name. */
export function compile(files: Readonly<Record<string, string>>, settings: object): Compiled {
  const program = programOf(files, settings);
  const own = new Set(program.getRootFileNames());
  const written: string[] = [];
  const emit = (file: ts.SourceFile) => program.emit(file, (_, text) => written.push(text)).diagnostics;
  const checked = program
    .getSourceFiles()
    .filter(({ fileName }) => own.has(fileName) || fileName.startsWith(`${installed}/slct/`));
  const found = [
    ...program.getConfigFileParsingDiagnostics(),
    ...program.getOptionsDiagnostics(),
    ...program.getGlobalDiagnostics(),
    ...checked.flatMap((file) => [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)]),
    // Without a file, `emit` would check all packages.
    ...(program.getCompilerOptions().declaration ? checked.flatMap(emit) : []),
  ];
  return {
    errors: found.map(({ file, code, messageText }) => {
      const text = ts.flattenDiagnosticMessageText(messageText, " ");
      return `${file?.fileName.replace(installed, "") ?? ""} TS${code}: ${text}`;
    }),
    declarations: written.join("\n"),
  };
}
