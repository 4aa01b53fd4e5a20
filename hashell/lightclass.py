"""Replacements for `dataclass`, `field` and `replace` that are fast to import.

The standard library compiles several methods per class, which took a tenth of a small command's run time and a quarter
of the monitor's startup. These classes share their methods instead, but remain ordinary data classes to type checkers
and the `dataclasses` functions. Instantiation takes about a microsecond longer, so classes with thousands of instances
define their own `__init__`, and daemons use the standard library.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from operator import attrgetter
from typing import TYPE_CHECKING, Any

__all__ = ["dataclass", "field", "replace"]


class _Field:
    """The options passed to `field`: default, default_factory, compare and repr."""

    def __init__(self, **options: Any) -> None:
        if unknown := options.keys() - {"default", "default_factory", "compare", "repr"}:
            raise TypeError(f"unsupported lightclass field options: {', '.join(unknown)}")
        self.options = options


class _Shape:
    """The field names, types and defaults of a data class, with inherited fields first."""

    def __init__(self, cls: type, **options: Any) -> None:
        base: _Shape | None = getattr(cls, "__shape__", None)
        self.options = options
        self.types: dict[str, str] = dict(base.types) if base else {}
        self.special: dict[str, Mapping[str, Any]] = dict(base.special) if base else {}
        self.defaults: dict[str, Any] = dict(base.defaults) if base else {}
        own = vars(cls)
        for name, annotation in cls.__annotations__.items():
            if "ClassVar" in str(annotation):
                continue
            self.types[name] = annotation
            told = own.get(name)
            if isinstance(told, _Field):
                self.special[name] = told.options
                delattr(cls, name)
                if "default" in told.options:
                    setattr(cls, name, told.options["default"])
            if name in own:
                if not isinstance(own[name], Hashable):
                    raise ValueError(f"mutable default for {cls.__name__}.{name}: use default_factory")
                self.defaults[name] = own[name]
        self.names = tuple(self.types)
        self.order = () if options["kw_only"] else self.names
        self.makers = {n: told["default_factory"] for n, told in self.special.items() if "default_factory" in told}
        compared = [name for name in self.names if self.special.get(name, {}).get("compare", True)]
        self.values: Callable[[object], object] = attrgetter(*compared) if compared else lambda _: ()


class _LazyDataclassAttribute:
    """A descriptor that creates `__dataclass_fields__` or `__dataclass_params__` on first access."""

    def __init__(self, cls: type, name: str) -> None:
        self._cls, self._name = cls, name

    def __get__(self, instance: object, owner: type) -> Any:
        from dataclasses import field, make_dataclass

        shape: _Shape = vars(self._cls)["__shape__"]
        fields: list[tuple[str, Any, Any]] = []
        for name, annotation in shape.types.items():
            default = {"default": shape.defaults[name]} if name in shape.defaults else {}
            fields.append((name, annotation, field(**{**default, **shape.special.get(name, {})})))
        genuine = make_dataclass(self._cls.__name__, fields, **shape.options)
        setattr(self._cls, self._name, found := getattr(genuine, self._name))
        return found


def _init(self: Any, /, *args: Any, **values: Any) -> None:
    shape: _Shape = self.__shape__
    given: dict[str, Any] = self.__dict__
    given.update(shape.defaults)
    given.update(zip(shape.order, args))
    given.update(values)
    for name, make in shape.makers.items():
        if name not in given:
            given[name] = make()
    twice = args and not values.keys().isdisjoint(shape.order[: len(args)])
    if twice or len(args) > len(shape.order) or given.keys() != shape.types.keys():
        raise TypeError(f"{type(self).__name__} takes the fields {', '.join(shape.names)}, but got {args} and {values}")
    if hasattr(self, "__post_init__"):
        self.__post_init__()


def _repr(self: Any) -> str:
    shape: _Shape = self.__shape__
    shown = (name for name in shape.names if shape.special.get(name, {}).get("repr", True))
    return f"{type(self).__qualname__}({', '.join(f'{name}={getattr(self, name)!r}' for name in shown)})"


def _eq(self: Any, other: object) -> Any:
    values = self.__shape__.values
    return values(self) == values(other) if type(self) is type(other) else NotImplemented


def _hash(self: Any) -> int:
    return hash(self.__shape__.values(self))


def _reject_change(self: Any, name: str, value: Any = None) -> None:
    from dataclasses import FrozenInstanceError

    raise FrozenInstanceError(f"cannot change field {name} of a frozen instance")


def _dataclass(
    cls: type | None = None, /, *, frozen: bool = False, eq: bool = True, kw_only: bool = False, slots: bool = False
) -> type | Callable[[type], type]:
    """Turn a class into a data class, at a lower import-time cost than `dataclasses.dataclass`.

    `slots` is accepted for compatibility, and has no effect at run time.
    """
    methods: dict[str, Any] = {"__init__": _init, "__repr__": _repr}
    if eq:
        methods |= {"__eq__": _eq, "__hash__": _hash if frozen else None}
    if frozen:
        methods |= {"__setattr__": _reject_change, "__delattr__": _reject_change}

    def decorated(cls: type) -> type:
        shape = _Shape(cls, frozen=frozen, eq=eq, kw_only=kw_only)
        own = vars(cls)
        for name, method in methods.items():
            if own.get(name) is None:  # Python sets __hash__ to None if a class defines __eq__
                setattr(cls, name, method)
        given: dict[str, Any] = {"__shape__": shape, "__match_args__": shape.names}
        for name in ("__dataclass_fields__", "__dataclass_params__"):
            given[name] = _LazyDataclassAttribute(cls, name)
        for name, value in given.items():
            setattr(cls, name, value)
        return cls

    return decorated if cls is None else decorated(cls)


def _replace(one: Any, /, **changes: Any) -> Any:
    shape: _Shape | None = vars(type(one)).get("__shape__")
    if shape is None:
        from dataclasses import replace

        return replace(one, **changes)
    return type(one)(**{name: getattr(one, name) for name in shape.names} | changes)


if TYPE_CHECKING:
    from dataclasses import dataclass, field, replace
else:
    dataclass, field, replace = _dataclass, _Field, _replace
