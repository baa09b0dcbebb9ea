"""Prints docs/reference/python.md: the public names of the Python package, with their signatures and docstrings.

It reads the source and imports nothing, so the page is the same for every version of Python. It copies annotations and
defaults from the source, because `ast.unparse` differs between versions. python/tests/test_reference.py compares it.
"""

import ast
import itertools
import re
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TypeAlias

Function: TypeAlias = ast.FunctionDef | ast.AsyncFunctionDef

PACKAGE = Path(__file__).parents[2] / "python/slct"
COLUMNS = 100

INTRODUCTION = """# Python API

This page lists every public name of the package `slct`. It is generated from the docstrings of the package.
[Workflows and steps](../sdk/guide.md) and the pages after it have the main rules, with examples.

A `Duration` is a number of seconds or a `timedelta`. A `datetime` needs a time zone. You can await a `Pending[T]` or,
in a workflow, a `Case[T]`. Where a method raises a code such as `ended`, it raises an `SlctError` with that `code`.
Signatures leave out a type that the default shows, `| None` before the default `None`, and the result `None`."""

SECTIONS = {
    "Workflows and steps": [
        "_workflows/definitions",
        "steps/definitions",
        "steps/steps",
        "steps/context",
        "_workflows/context",
        "_workflows/publishing",
        "replay/execution",
        "replay/blocking",
    ],
    "Waiting": ["_workflows/selects", "_client/cases"],
    "Children, loops and maps": ["_workflows/calls", "_workflows/loops", "_workflows/maps"],
    "Clients": [
        "_client/client",
        "_client/responses",
        "_client/schedules",
        "_client/streams",
        "_values/codec",
        "_values/classes",
        "slct/_embedded",
    ],
    "Errors": ["slct/_errors"],
    "Workers": ["_worker/worker", "_worker/task", "_workflows/check"],
    "Interceptors": ["slct/_interceptors", "slct/otel"],
    "Testing": ["_testing/cluster", "_testing/workers", "_testing/exploration", "_testing/server"],
    "Agents": ["slct/openai"],
}
"""The modules whose public names each section has, in this order. Each is named by its folder and its stem."""

ENTRIES = {"__init__": "slct", "testing": "slct.testing", "openai": "slct.openai", "otel": "slct.otel"}
"""The modules with an `__all__`, and the names under which programs import them."""

ALIASES = {
    "_client/responses": ["StatusFilter"],
    "_client/runs": ["Until"],
    "_http/settings": ["Verify"],
    "_workflows/definitions": ["Limits", "Target"],
    "_workflows/calls": ["CallOptions"],
}
"""Types that signatures use, but that the package does not export."""

INTERNAL = {"declare", "declaration", "arguments", "returns", "result_hint", "get_response", "stream_response"}
"""Methods that only the package or the OpenAI Agents SDK calls."""

CONSTRUCTED = {"Limit", "Schedule", "Batch", "Debounce", "Retry", "Need", "Done", "Codec", "Task"}
"""The dataclasses that programs create. Programs only read the others, so their defaults do not matter."""

OPAQUE = {"Case"}
"""The dataclasses whose fields only the package reads."""


@dataclass(frozen=True)
class Module:
    path: Path
    source: str
    body: list[ast.stmt]

    def text_of(self, node: ast.AST) -> str:
        text = " ".join((ast.get_source_segment(self.source, node) or "").split())
        return text.replace("[ ", "[").replace(" ]", "]")

    def hint_of(self, node: ast.expr) -> str:
        return self.text_of(node).strip('"')


def read(name: str) -> Module:
    path = PACKAGE / f"{name}.py"
    source = path.read_text(encoding="utf-8")
    return Module(path, source, ast.parse(source).body)


def name_of(node: ast.stmt) -> str:
    if isinstance(node, Function | ast.ClassDef):
        return node.name
    target = node.targets[0] if isinstance(node, ast.Assign) else getattr(node, "target", None)
    return str(getattr(target, "id", getattr(target, "attr", "")))


def find(body: Sequence[ast.stmt], name: str) -> list[ast.stmt]:
    """The overloads of a function come first, and its implementation last."""
    return [node for node in body if name_of(node) == name]


def public_names() -> Iterator[tuple[Module, str, str]]:
    """Gives the module that defines each name, the prefix under which programs use it, and the name."""
    for entry, prefix in ENTRIES.items():
        module = read(entry)
        imports = [node for node in module.body if isinstance(node, ast.ImportFrom) and node.level == 1]
        homes = {one.name: str(node.module).replace(".", "/") for node in imports for one in node.names}
        [names] = [node.value for node in find(module.body, "__all__") if isinstance(node, ast.Assign)]
        for name in ast.literal_eval(names):
            yield read(homes.get(name, entry)), prefix, name


def parameter(name: str, hint: str, default: str = "") -> str:
    if not default:
        return f"{name}: {hint}" if hint else name
    if hint in ("Any", "object", "bool", "int", "str"):
        return f"{name}={default}"
    return f"{name}: {hint.removesuffix(' | None') if default == 'None' else hint} = {default}"


def parameters_of(module: Module, arguments: ast.arguments, skipped: int) -> list[str]:
    def written(one: ast.arg, default: ast.expr | None = None, stars: str = "") -> str:
        hint = module.hint_of(one.annotation) if one.annotation else ""
        return parameter(stars + one.arg, hint, module.text_of(default) if default else "")

    positional = [*arguments.posonlyargs, *arguments.args]
    defaults = [None] * (len(positional) - len(arguments.defaults)) + arguments.defaults
    parts = [written(one, default) for one, default in zip(positional, defaults, strict=True)][skipped:]
    if len(arguments.posonlyargs) > skipped:
        parts.insert(len(arguments.posonlyargs) - skipped, "/")
    if arguments.vararg:
        parts.append(written(arguments.vararg, stars="*"))
    elif arguments.kwonlyargs:
        parts.append("*")
    parts += [written(one, default) for one, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True)]
    return parts + ([written(arguments.kwarg, stars="**")] if arguments.kwarg else [])


def signature(head: str, parameters: Sequence[str], tail: str = "") -> str:
    line = f"{head}({', '.join(parameters)}){tail}"
    return line if len(line) <= COLUMNS else "\n".join([f"{head}(", *(f"    {one}," for one in parameters), f"){tail}"])


def prose_of(docstring: str | None, owner: str) -> str:
    """Turns the block `Args:` into a list, and the paths of pages into links."""
    if docstring is None:
        sys.exit(f"{owner} is public, and needs a docstring")
    text = re.sub(r"\n {8}", " ", docstring.replace("Args:\n", ""))
    text = re.sub(r"docs/([\w/-]+\.md(?:#[\w-]+)?)", r"[\1](../\1)", text)
    return re.sub(r"^ {4}(\w+): ", r"- `\1`: ", text, flags=re.MULTILINE)


def entry_of(heading: str, code: str, prose: str) -> str:
    shown = f"```python\n{code}\n```" if "\n" in code else f"`{code}`"
    return f"{heading}\n\n{shown}\n\n{prose}" if code else f"{heading}\n\n{prose}"


def function_entry(heading: str, module: Module, nodes: Sequence[ast.stmt], skipped: int = 0) -> str:
    first, last = nodes[0], nodes[-1]
    assert isinstance(first, Function) and isinstance(last, Function) and first.returns and last.returns
    returns = module.hint_of(first.returns if module.hint_of(last.returns) == "Any" else last.returns)
    prose = prose_of(ast.get_docstring(last), heading)
    decorators = [module.text_of(one) for one in last.decorator_list]
    if any(one.endswith("property") for one in decorators):
        return entry_of(heading, f"{last.name}: {returns}", prose)
    # The methods of clients and handles are made of generators, which return a `Call`.
    returns = re.sub(r"^Call\[(.*)\]$", r"\1", returns).replace("Started", "Run")
    keyword = "async " if isinstance(last, ast.AsyncFunctionDef) else ""
    head = "".join(f"@{one}\n" for one in decorators) + keyword + heading.split(".")[-1]
    tail = "" if returns == "None" else f" -> {returns}"
    return entry_of(heading, signature(head, parameters_of(module, last.args, skipped), tail), prose)


def members_of(node: ast.ClassDef) -> list[ast.stmt]:
    """Of `if TYPE_CHECKING`, it takes the branch that runs."""
    return [one for member in node.body for one in (member.orelse if isinstance(member, ast.If) else [member])]


def method_names(node: ast.ClassDef) -> list[str]:
    names = dict.fromkeys(name_of(one) for one in members_of(node) if isinstance(one, Function | ast.Assign))
    return [name for name in names if not name.startswith("_") and name not in INTERNAL]


def method_entry(module: Module, owner: ast.ClassDef, name: str) -> str:
    heading, nodes = f"#### {owner.name}.{name}", find(members_of(owner), name)
    # Such as `list = _blocking(_queries.list_runs)`. The wrapper supplies the namespace, and for a run its ID.
    if made := re.fullmatch(r"\w+ = (\w+)\((\w+)\.(\w+)\)", module.text_of(nodes[0])):
        home = read("_client/" + made[2].removeprefix("_"))
        return function_entry(heading, home, find(home.body, made[3]), 2 if made[1].endswith("_of_run") else 1)
    return function_entry(heading, module, nodes, 1)


def documented(body: Sequence[ast.stmt]) -> dict[str, str]:
    """The assignments that a string follows, which is their docstring."""
    return {
        name_of(node): str(after.value.value)
        for node, after in itertools.pairwise(body)
        if isinstance(node, ast.Assign | ast.AnnAssign)
        and isinstance(after, ast.Expr)
        and isinstance(after.value, ast.Constant)
    }


def fields_of(module: Module, node: ast.ClassDef) -> str:
    fields = [one for one in node.body if isinstance(one, ast.AnnAssign) and not re.match(r"_\w", name_of(one))]
    if node.name in CONSTRUCTED:
        return signature(node.name, [field_parameter(module, one) for one in fields])
    lines = [f"{name_of(one)}: {module.hint_of(one.annotation)}" for one in fields]
    return "\n    ".join([f"class {node.name}:", *lines]) if lines and node.name not in OPAQUE else ""


def field_parameter(module: Module, field: ast.AnnAssign) -> str:
    hint = module.hint_of(field.annotation)
    default = field.value
    if isinstance(default, ast.Call):  # Of `field(…)`, only the default matters to a reader.
        default = next((one.value for one in default.keywords if one.arg in ("default", "default_factory")), None)
    shown = re.sub(r"^dict\b.*", "{}", module.text_of(default)) if default else ""
    return "*" if hint == "KW_ONLY" else parameter(name_of(field), hint, shown)


def class_entry(heading: str, module: Module, node: ast.ClassDef) -> str:
    bases = [one for base in node.bases for one in find(module.body, module.text_of(base))]
    members = [member for one in (node, *bases) if isinstance(one, ast.ClassDef) for member in one.body]
    code, prose = fields_of(module, node), [prose_of(ast.get_docstring(node), heading)]
    attributes = documented(node.body)
    for init in (one for one in find(members, "__init__") if isinstance(one, ast.FunctionDef)):
        attributes |= documented(init.body)
        # Only the package calls a constructor that has no docstring.
        if docstring := ast.get_docstring(init):
            code = signature(node.name, parameters_of(module, init.args, 1))
            prose.append(prose_of(docstring, heading))
    names = method_names(node)
    for twin in find(module.body, node.name.removeprefix("Async")):
        if twin is not node and isinstance(twin, ast.ClassDef):
            code, prose, names = "", prose[:1], [name for name in names if name not in method_names(twin)]
    if attributes:
        prose.append("\n".join(["Attributes:\n", *(f"- `{name}`: {text}" for name, text in attributes.items())]))
    return "\n\n".join([entry_of(heading, code, "\n\n".join(prose)), *(method_entry(module, node, n) for n in names)])


def name_entry(module: Module, title: str, name: str) -> str:
    heading, nodes = f"### {title}", find(module.body, name)
    if isinstance(nodes[0], ast.ClassDef):
        return class_entry(heading, module, nodes[0])
    if isinstance(nodes[0], Function):
        return function_entry(heading, module, nodes)
    code = module.text_of(nodes[0]).replace(": TypeAlias", "") if isinstance(nodes[0], ast.AnnAssign) else ""
    return entry_of(heading, code, prose_of(documented(module.body).get(name), heading))


def values_entry() -> str:
    """The docstring of the package has the rules for values, between its summary and its note for pytest."""
    docstring = ast.get_docstring(ast.parse(read("__init__").source))
    return "\n\n".join(prose_of(docstring, "slct").split("\n\n")[1:-1])


def page() -> str:
    entries: dict[str, list[tuple[int, str]]] = {stem: [] for stems in SECTIONS.values() for stem in stems}
    for module, prefix, name in public_names():
        line = find(module.body, name)[0].lineno
        home = f"{module.path.parent.name}/{module.path.stem}"
        entries[home].append((line, name_entry(module, f"{prefix}.{name}", name)))
    sections = {
        title: [text for stem in stems for _, text in sorted(entries[stem])] for title, stems in SECTIONS.items()
    }
    sections["Values"] = [values_entry()]
    sections["Types in signatures"] = [name_entry(read(home), one, one) for home in ALIASES for one in ALIASES[home]]
    links = " · ".join(f"[{title}](#{title.lower().replace(',', '').replace(' ', '-')})" for title in sections)
    parts = [part for title, texts in sections.items() for part in (f"## {title}", *texts)]
    return "\n\n".join([INTRODUCTION, links, *parts]) + "\n"


if __name__ == "__main__":
    sys.stdout.buffer.write(page().encode())
