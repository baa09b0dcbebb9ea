"""Where the operations of a branch begin that a `finally` or an `except` asks for while a bug passes through it.

The run stores that with its pause. After the correction, a resume may drop these operations and no others.
"""

from .failures import ERRORS_MAX, bug_in, leaves_of

# The attribute in which an exception has the first operation of each branch that it has passed.
_FIRST_OPS = "_slct_first_ops"


def first_op_after(first: str | None, op: str, handled: BaseException | None) -> str | None:
    """Returns the first operation of a way out, if `op` belongs to one. `first` is the result for the previous one."""
    if handled is None:
        return None
    if first is not None and has_passed(handled, first):
        return first
    if not isinstance(bug_in(handled), Exception):
        return None
    vars(handled).setdefault(_FIRST_OPS, set()).add(op)
    return op


def has_passed(error: BaseException, first: str) -> bool:
    """Whether this exception, or one that has led to it, was being handled when the code asked for `first`."""
    errors, seen = [error], {id(error)}
    for one in errors:
        if first in vars(one).get(_FIRST_OPS, ()):
            return True
        for other in (*leaves_of(one), one.__cause__, one.__context__):
            if other is not None and id(other) not in seen and len(errors) < ERRORS_MAX:
                seen.add(id(other))
                errors.append(other)
    return False
