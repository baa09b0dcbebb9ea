"""The modules of the package import each other without a cycle. Imports for types and inside functions count too."""

import ast
import graphlib
from pathlib import Path

PACKAGE = Path(__file__).parent.parent / "slct"


def name_of(file):
    return ".".join(file.relative_to(PACKAGE.parent).with_suffix("").parts).removesuffix(".__init__")


def imports_of(file, modules):
    folder = file.relative_to(PACKAGE.parent).parent.parts
    for node in ast.walk(ast.parse(file.read_text())):
        if isinstance(node, ast.Import):
            yield from (one.name for one in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = folder[: len(folder) - node.level + 1] if node.level else ()
            source = ".".join([*base, *filter(None, [node.module])])
            yield from (f"{source}.{one.name}" if f"{source}.{one.name}" in modules else source for one in node.names)


def test_the_modules_have_no_import_cycle():
    modules = {name_of(file): file for file in PACKAGE.rglob("*.py")}
    graph = {name: set(imports_of(file, modules)) & modules.keys() for name, file in modules.items()}
    assert "slct._workflows.replay.execution" in graph["slct._workflows.replay.turns"]
    # It raises an error that names the modules of a cycle.
    graphlib.TopologicalSorter(graph).prepare()
