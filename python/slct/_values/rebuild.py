"""Makes the Python values of forms. An instance is an output already, so no constructor and no validator runs."""

import base64
import copy
import dataclasses
import functools
import inspect
from collections import defaultdict, deque
from collections.abc import Callable
from enum import Enum, Flag
from types import MemberDescriptorType
from typing import Any

from .._errors import SlctError
from . import pydantic_types as _pydantic
from .classes import class_named, registered_by_name
from .encode import BASES, FACTORIES, base_of, invalid, member_path
from .fitting import classes_in, fits
from .forms import Form, has_forms, plain
from .hints import cached
from .matching import find
from .scalars import READERS
from .shapes import Field, fields

_MISSING = dataclasses.MISSING
_IMMUTABLE = (tuple, frozenset, bytes, str, int, float)
_TREES = frozenset({Form, list, dict})
_USUAL = frozenset({"name", "unset"})
_put = object.__setattr__
_MALFORMED = (ValueError, TypeError, LookupError, ArithmeticError, AttributeError, OSError)


class Unbuildable(Exception):
    """This program lacks the class of a form, or nothing can rebuild it."""

    def __init__(self, stored: Form, path: str) -> None:
        self.stored = stored
        self.path = path


class Rebuilder:
    def __init__(self, convert: Callable[[Any, Any, str], Any], *, is_lenient: bool = False) -> None:
        """`convert` reads a field by its hint. With `is_lenient`, a class that is missing gives its content."""
        self._convert = convert
        self._is_lenient = is_lenient

    def value(self, tree: Any, classes: tuple[type, ...], path: str) -> Any:
        """Raises Unbuildable and `invalid_value`. `classes` are those that the hints around the value name."""
        if isinstance(tree, Form):
            return self._form(tree, classes, path)
        if not has_forms(tree):
            return tree
        if isinstance(tree, list):
            return [self.value(item, classes, f"{path}[{at}]") for at, item in enumerate(tree)]
        return {key: self.value(one, classes, member_path(path, key)) for key, one in tree.items()}

    def _form(self, stored: Form, classes: tuple[type, ...], path: str) -> Any:
        if stored.name == "lost":
            raise lost(stored, path)
        try:
            if stored.name in ("class", "view"):
                return self._instance(stored, classes, path)
            return self._standard(stored, classes, path)
        except Unbuildable as error:
            if not self._is_lenient or error.stored is not stored:
                raise
        except _MALFORMED:
            # Anyone can send a signal, so a form may have any content.
            return plain(stored)
        return self.value(stored.value, classes, path)

    def _standard(self, stored: Form, classes: tuple[type, ...], path: str) -> Any:
        if stored.name in READERS:
            return READERS[stored.name](stored)
        content = self.value(stored.value, classes, path)
        match stored.name:
            case "buffer":
                return base64.b64decode(content, validate=True)
            case "tuple" if isinstance(content, list):
                return tuple(content)
            case "set" if isinstance(content, list):
                # JavaScript can have objects in a set, and tells 1 from true.
                return items if len(items := set(content)) == len(content) else content
            case "map" | "dict" if all(isinstance(pair, list) for pair in content):
                return pairs if len(pairs := dict(content)) == len(content) else content
            case "ordered":
                keys = stored.fields["keys"]
                return {self.value(key, classes, path): content[plain(key)] for key in keys}
        return content

    def _instance(self, stored: Form, classes: tuple[type, ...], path: str) -> Any:
        name = stored.fields["name"]
        if stored.name == "class" and (registered := registered_by_name.get(name)) is not None:
            content = self.value(stored.value, classes, path)
            return constructed(lambda: registered.read(content), registered.kind, path)
        if stored.name == "view" or ":" not in name or (kind := class_named(name, classes)) is None:
            raise Unbuildable(stored, path)
        return self.instance_of(kind, stored, classes, path)

    def instance_of(self, kind: Any, stored: Form, classes: tuple[type, ...], path: str) -> Any:
        if (instance := self._unchanged(kind, stored, classes, path)) is not None:
            return instance
        if issubclass(kind, Enum):
            return _member_of(kind, self.value(stored.value, classes, path), stored, path)
        if _pydantic.is_model(kind):
            instance = self._model(kind, stored, classes, path)
        elif dataclasses.is_dataclass(kind) and isinstance(stored.value, dict):
            instance = self._dataclass(kind, stored, classes, path)
        else:
            instance = self._subclass(kind, stored, classes, path)
        for name, one in self.value(stored.fields.get("attributes", {}), classes, path).items():
            _set(instance, name, one)
        return instance

    def _unchanged(self, kind: Any, stored: Form, classes: tuple[type, ...], path: str) -> Any:
        """Makes the usual record, whose form has exactly the fields of its class. Returns None for any other."""
        hints, given = _plain_hints(kind), stored.value
        if hints is None or type(given) is not dict or not _USUAL.issuperset(stored.fields):
            return None
        if tuple(given) != tuple(hints):
            return None
        values, is_checked = given.copy(), _pydantic.is_record(kind)
        for name, tree in given.items():
            if type(tree) in _TREES or not (is_checked or type(tree) is hints[name]):
                where = member_path(path, name)
                value = self._field(tree, hints[name], classes, where)
                is_right = is_checked or fits(value, hints[name], is_checked=True)
                values[name] = value if is_right else self._convert(tree, hints[name], where)
        instance = _blank(kind, stored, path)
        if _pydantic.is_model(kind):
            _put(instance, "__dict__", values)
            _put(instance, "__pydantic_fields_set__", set(values).difference(stored.fields.get("unset", ())))
            _put(instance, "__pydantic_extra__", None)
            _put(instance, "__pydantic_private__", None)
        else:
            vars(instance).update(values)
        return instance

    def _subclass(self, kind: Any, stored: Form, classes: tuple[type, ...], path: str) -> Any:
        base: Any = base_of(kind)
        content: Any = self.value(stored.value, classes, path)
        if base is None or not isinstance(content, BASES[base]):
            raise Unbuildable(stored, path)
        try:
            instance = base.__new__(kind, content) if base in _IMMUTABLE else base.__new__(kind)
        except TypeError:
            # A class in C has its own layout, as the numbers of numpy do.
            raise Unbuildable(stored, path) from None
        factory = [FACTORIES.get(stored.fields.get("factory", ""))] if issubclass(kind, defaultdict) else []
        if base not in _IMMUTABLE:
            base.__init__(
                instance, *factory, content, *(stored.fields.get("maxlen", ()) if issubclass(kind, deque) else ())
            )
        return instance

    def _dataclass(self, kind: Any, stored: Form, classes: tuple[type, ...], path: str) -> Any:
        """A plain dataclass checks nothing, so its hints convert the fields that have another type."""
        instance, hints = _blank(kind, stored, path), {one.name: one.hint for one in _fields_of(kind)}
        for declared in dataclasses.fields(kind):
            name, hint = declared.name, hints.get(declared.name, Any)
            where = member_path(path, name)
            if name in stored.value:
                value = self._field(stored.value[name], hint, classes, where)
                is_right = _pydantic.is_record(kind) or fits(value, hint, is_checked=True)
                _set(instance, name, value if is_right else self._convert(stored.value[name], hint, where))
            elif (default := _default_of(declared, {})) is not _MISSING:
                _set(instance, name, default)
            elif declared.init:
                raise invalid(where, "is missing")
        return instance

    def _model(self, kind: Any, stored: Form, classes: tuple[type, ...], path: str) -> Any:
        shown = {"root": stored.value} if _pydantic.is_root_model(kind) else stored.value
        shown, apart = shown if isinstance(shown, dict) else {}, stored.fields.get("fields", {})
        unset, given = stored.fields.get("unset", ()), set()
        values: dict[str, Any] = {}
        for field in _fields_of(kind):
            name, where = field.name, member_path(path, field.key)
            tree = apart[name] if name in apart else shown.get(field.key, shown.get(name, find(shown, field)[1]))
            if tree is _MISSING:
                if (default := _default_of(kind.model_fields[name], values)) is not _MISSING:
                    values[name] = default
                elif name not in unset:
                    raise invalid(where, "is missing")
                continue
            if name in stored.fields.get("parsed", ()):
                values[name] = constructed(lambda: _pydantic.read_field(kind, name, plain(tree)), kind, where)  # noqa: B023
            else:
                values[name] = self._field(tree, field.hint, classes, where)
            given.add(name)
        extra = {
            name: apart.get(name, shown.get(name)) for name in stored.fields.get("extra", ()) if name not in values
        }
        defaults = {name: _default_of(one, {}) for name, one in kind.__private_attributes__.items()}
        private = defaults | self.value(stored.fields.get("private", {}), classes, path)
        keeps_extra = kind.model_config.get("extra") == "allow"
        parts = {
            "__dict__": values,
            "__pydantic_fields_set__": given.difference(unset).union(extra if keeps_extra else ()),
            "__pydantic_extra__": self.value(extra, classes, path) if keeps_extra else None,
            "__pydantic_private__": {name: one for name, one in private.items() if one is not _MISSING}
            if private
            else None,
        }
        model = _blank(kind, stored, path)
        for name, part in parts.items():
            # A root model has None as an attribute of its class.
            if part is not None or not _pydantic.is_root_model(kind):
                object.__setattr__(model, name, part)
        return model

    def _field(self, tree: Any, hint: Any, classes: tuple[type, ...], path: str) -> Any:
        if not has_forms(tree):
            return tree
        try:
            return self.value(tree, (*classes_in(hint), *classes), path)
        except Unbuildable:
            return self._convert(tree, hint, path)


def lost(stored: Form, path: str) -> SlctError:
    return invalid(path, f"is lost, although its work is done. It has {plain(stored.value)}", reason="lost")


def constructed(make: Callable[[], Any], kind: Any, path: str) -> Any:
    """A class may check its values, and raise anything."""
    try:
        return make()
    except Exception as error:
        raise invalid(path, f"is no valid {getattr(kind, '__name__', kind)}: {error}") from error


def _fields_of(kind: type) -> list[Field]:
    """The hints of a dataclass may name classes that are imported only for type checkers."""
    try:
        return fields(kind)
    except NameError:
        return []


def _plain_hints(kind: Any) -> dict[str, Any] | None:
    """The hint of each field, if an instance of this record is only its `__dict__`, and the keys are those names."""
    try:
        return _cached_hints(kind)
    except NameError:
        return None


@cached
def _cached_hints(kind: Any) -> dict[str, Any] | None:
    if _pydantic.is_model(kind):
        has_more = kind.__private_attributes__ or kind.model_config.get("extra") == "allow"
        is_plain = not (has_more or _pydantic.is_root_model(kind) or _pydantic.has_aliases(kind))
    elif hasattr(kind, "__dataclass_fields__") and not issubclass(kind, Enum):
        names = [one.name for one in dataclasses.fields(kind)]
        is_plain = (
            bool(names) and names == [one.name for one in fields(kind)] and not any(_slot(kind, one) for one in names)
        )
    else:
        return None
    return {one.name: one.hint for one in fields(kind)} if is_plain else None


@functools.lru_cache(4096)
def _slot(kind: type, name: str) -> MemberDescriptorType | None:
    found = inspect.getattr_static(kind, name, None)
    return found if isinstance(found, MemberDescriptorType) else None


def _blank(kind: type, stored: Form, path: str) -> Any:
    try:
        return object.__new__(kind)
    except TypeError:
        raise Unbuildable(stored, path) from None


def _set(instance: Any, name: str, value: Any) -> None:
    """It never calls a setter, because the stored value names the attribute."""
    kind: Any = type(instance)
    if slot := _slot(kind, name):
        slot.__set__(instance, value)
    else:
        vars(instance)[name] = value


def _default_of(declared: Any, earlier: dict[str, Any]) -> Any:
    """The default of a field that the class has got since the value was stored, or MISSING."""
    if _pydantic.is_field_info(declared.default):
        declared = declared.default
    if callable(factory := declared.default_factory):
        return factory(earlier) if getattr(declared, "default_factory_takes_validated_data", False) else factory()
    is_missing = declared.default is _MISSING or type(declared.default).__name__ == "PydanticUndefinedType"
    return _MISSING if is_missing else copy.deepcopy(declared.default)


def _member_of(kind: Any, value: Any, stored: Form, path: str) -> Any:
    for member in kind.__members__.values():
        if member.value == value:
            return member
    if issubclass(kind, Flag) and type(value) is int:
        return constructed(lambda: kind(value), kind, path)
    raise Unbuildable(stored, path)
