"""Converts data classes and named tuples to JSON and back, guided by their type annotations.

Fields are named, so another release can read the result: unknown fields are ignored, and missing ones get defaults.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache
from types import NoneType, UnionType
from typing import Any, TypeVar, Union, cast, get_args, get_origin, get_type_hints

T = TypeVar("T")


def to_json(value: Any) -> Any:
    """Return a value as the lists, dictionaries and scalars that `json.dumps` accepts."""
    if is_dataclass(value):
        return {each.name: to_json(getattr(value, each.name)) for each in fields(value)}
    if hasattr(value, "_asdict"):
        return to_json(value._asdict())
    if isinstance(value, Mapping):
        return {key: to_json(item) for key, item in value.items()}
    if isinstance(value, (tuple, list, frozenset)):
        return [to_json(item) for item in value]
    return value.value if isinstance(value, Enum) else value


def from_json(kind: type[T], data: object, deferred: tuple[type, ...] = ()) -> T:
    """Restore a value from `to_json`. Raises ValueError if the data does not fit the type.

    `deferred` lists the classes that annotations name, but that their modules import only for type checking.
    """
    try:
        return cast(T, _restore(kind, data, deferred))
    except (AttributeError, TypeError) as error:
        raise ValueError(f"invalid {kind.__name__}: {error}") from None


def _restore(kind: Any, value: Any, deferred: tuple[type, ...]) -> Any:
    origin, arguments = get_origin(kind), get_args(kind)
    if origin in (Union, UnionType):
        (present,) = (each for each in arguments if each is not NoneType)
        return None if value is None else _restore(present, value, deferred)
    if origin in (Mapping, dict):
        return {arguments[0](key): _restore(arguments[1], item, deferred) for key, item in value.items()}
    if origin in (Sequence, tuple, frozenset):
        _require(list, value)
        kinds = arguments if origin is tuple and ... not in arguments else arguments[:1] * len(value)
        items = tuple(_restore(each, item, deferred) for each, item in zip(kinds, value, strict=True))
        return frozenset(items) if origin is frozenset else items
    if is_dataclass(kind) or hasattr(kind, "_fields"):
        hints, build = _read_hints(kind, deferred), cast(Any, kind)
        return build(**{name: _restore(hints[name], item, deferred) for name, item in value.items() if name in hints})
    if issubclass(kind, Enum):
        return kind(value)
    if issubclass(kind, str):
        _require(str, value)
        return kind(value)
    _require((int, float) if kind is float else kind, value)
    return value


@cache
def _read_hints(kind: type, deferred: tuple[type, ...]) -> dict[str, Any]:
    return get_type_hints(kind, localns={each.__name__: each for each in deferred})


def _require(kind: type | tuple[type, ...], value: object) -> None:
    if not isinstance(value, kind):
        raise TypeError(f"unexpected {type(value).__name__}")
