"""Cuts all code that needs private names of the package out of the Python tests in a folder, as pruning.ts does.

It rewrites the files, and prints a JSON object with the tests that each file has kept and lost.
"""

import ast
import json
import re
import sys
from pathlib import Path

PRIVATE = re.compile(r"\bslct\._[a-z][\w.]*")
# An address at which the test has set up nothing. rules.ts has the same pattern, and the reason.
FOREIGN_ADDRESS = re.compile(r"169\.254\.[\d.]+|127\.0\.0\.1:\d\b|(?<=//)\w+\.invalid\b")


def imported_privately(module: ast.Module) -> dict[ast.stmt, dict[str, str]]:
    """The imports of private names. Each has the full names by the local ones."""
    imports = {}
    for statement in module.body:
        if isinstance(statement, ast.ImportFrom):
            names = {one.asname or one.name: f"{statement.module}.{one.name}" for one in statement.names}
            if any(PRIVATE.match(name) for name in names.values()):
                imports[statement] = names
    return imports


def needs_of(statement: ast.stmt, cut_names: dict[str, str]) -> str | None:
    """The private name that the statement needs. A parameter counts as a use, because it may name a fixture."""
    for node in ast.walk(statement):
        if isinstance(node, ast.Name) and node.id in cut_names:
            return cut_names[node.id]
        if isinstance(node, ast.arg) and node.arg in cut_names:
            return cut_names[node.arg]
        if isinstance(node, ast.Attribute) and is_private_member(node):
            return ast.unparse(node)
        text = str(node.value) if isinstance(node, ast.Constant) else ""
        if found := PRIVATE.search(text) or FOREIGN_ADDRESS.search(text):
            return found[0]
    return None


def is_private_member(node: ast.Attribute) -> bool:
    is_of_another_owner = ast.unparse(node.value).split(".")[0] in ("self", "os", "sys", "agents")
    return re.match(r"_[a-zA-Z]", node.attr) is not None and not is_of_another_owner


def names_declared_by(statement: ast.stmt) -> list[str]:
    if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return [statement.name]
    return [node.id for node in ast.walk(statement) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)]


def cuts_of(module: ast.Module) -> dict[ast.stmt, str]:
    """The statements to cut. Each has the private name that it needs."""
    imports = imported_privately(module)
    cuts = dict.fromkeys(imports, "")
    cut_names = {local: name for names in imports.values() for local, name in names.items()}
    cut_before = -1
    while len(cuts) > cut_before:
        cut_before = len(cuts)
        for statement in module.body:
            if statement not in cuts and (needs := needs_of(statement, cut_names)):
                cuts[statement] = needs
                cut_names |= dict.fromkeys(names_declared_by(statement), needs)
    return cuts


def prune(file: Path) -> dict[str, object]:
    text = file.read_text()
    module = ast.parse(text)
    cuts = cuts_of(module)
    lines = text.split("\n")
    for statement in cuts:
        first = min(node.lineno for node in [statement, *getattr(statement, "decorator_list", [])])
        for number in range(first - 1, statement.end_lineno or first):
            lines[number] = ""
    file.write_text("\n".join(lines))
    tests = {one: name for one in module.body for name in names_declared_by(one) if name.startswith("test_")}
    return {
        "hasTests": any(test not in cuts for test in tests),
        "cutTests": [{"title": name, "needs": cuts[test]} for test, name in tests.items() if test in cuts],
    }


print(json.dumps({file.name: prune(file) for file in sorted(Path(sys.argv[1]).glob("test_*.py"))}))
