"""How the error of a run looks in the program that reads it."""

import pickle
import subprocess
import sys
import traceback

import pytest

import slct
from programs import ROOT
from slct._remote_errors import read_error

WIRE = {
    "Message": "no card",
    "Class": "TypeError",
    "Frames": ["Bank.charge (src/(shop)/bank.ts:72:9)", "src/order.ts:37:34"],
    "Cause": {"Message": "no key", "Class": "KeyError", "Frames": ["load (cards.py:5)"]},
}
PRINTED = [
    '  File "<remote cards.py>", line 5, in load, which threw KeyError',
    "slct._errors.Failure: no key",
    '  File "<remote src/order.ts>", line 37, in <anonymous>',
    '  File "<remote src/(shop)/bank.ts>", line 72, in Bank.charge, which threw TypeError',
    "slct._errors.Failure: no card",
]


def remote_lines(text):
    return [line for line in text.splitlines() if "<remote" in line or line.startswith("slct.")]


def printed(error):
    return "".join(traceback.format_exception(error))


def test_a_trace_changes_neither_the_text_nor_the_cause():
    with pytest.raises(slct.Failure, match=r"^no card$") as caught:
        raise read_error(WIRE)
    error = caught.value
    assert (str(error), error.args, error.__context__) == ("no card", ("no card",), None)
    assert (str(error.__cause__), error.__cause__.__cause__) == ("no key", None)
    assert pickle.loads(pickle.dumps(error)).frames == error.frames
    assert "which threw TypeError" in str(caught.getrepr(style="short"))
    assert "<remote src/order.ts>:37" in str(caught.getrepr(style="long", showlocals=True, funcargs=True))


def test_a_traceback_shows_the_trace_even_if_another_exception_is_being_handled():
    with pytest.raises(slct.Failure) as caught:
        try:
            raise OSError
        except OSError:
            raise read_error(WIRE)  # noqa: B904
    assert remote_lines(printed(caught.value)) == PRINTED


def test_the_interpreter_prints_the_trace_of_an_uncaught_failure():
    program = f"from slct._remote_errors import read_error; raise read_error({WIRE!r})"
    ended = subprocess.run([sys.executable, "-c", program], cwd=ROOT / "python", capture_output=True, text=True)
    assert remote_lines(ended.stderr) == PRINTED


@pytest.mark.parametrize(
    ("trace", "entries"),
    [
        ({}, []),
        ({"Class": "RangeError"}, ['"<remote>", line 0, in <anonymous>, which threw RangeError']),
        ({"Frames": ["somewhere"]}, ['"<remote>", line 0, in somewhere']),
        ({"Frames": [f"run ({__file__}:1)"]}, [f'"<remote {__file__}>", line 1, in run']),
    ],
)
def test_a_traceback_has_what_is_known_and_no_text_of_local_files(trace, entries):
    error = read_error({"Message": "failed", **trace})
    assert traceback.format_tb(error.__traceback__) == [f"  File {entry}\n" for entry in entries]
