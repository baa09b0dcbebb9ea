"""Runs pytest on the given files, and appends a line of JSON with the result of each test to a report.

The arguments are the report and the files. The lines have the type `Result` of reporter.ts.
"""

import json
import sys
from pathlib import Path

import pytest


class Reporter:
    def __init__(self, file: Path) -> None:
        self._file = file

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            self._write(report, 0)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "call" or not report.passed:
            self._write(report, report.duration)

    def _write(self, report: pytest.CollectReport | pytest.TestReport, seconds: float) -> None:
        path, _, title = report.nodeid.partition("::")
        result = {
            "file": f"python/{path}",
            "title": title,
            "status": report.outcome,
            "message": report.longreprtext,
            "ms": seconds * 1000,
        }
        with self._file.open("a") as file:
            file.write(f"{json.dumps(result)}\n")


flags = ["-v", "--tb=short", "--continue-on-collection-errors"]
sys.exit(pytest.main([*flags, *sys.argv[2:]], plugins=[Reporter(Path(sys.argv[1]))]))
