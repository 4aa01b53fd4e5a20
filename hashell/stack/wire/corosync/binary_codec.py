"""A declarative binary codec for the messages of Corosync's services.

Offsets and sizes follow docs/protocols/ipc.md 4. Padding is written as zeros and ignored on reading, because Corosync
leaves garbage there. Integers are native little-endian.
"""

from __future__ import annotations

import dataclasses
import struct
from collections.abc import Callable, Iterable, Iterator
from enum import IntEnum
from typing import Any, ClassVar, Generic, Self, TypeVar, dataclass_transform

HEADER = struct.Struct("=i4xi4x")  #: id and size
_RESPONSE_HEADER = 24


class CsError(IntEnum):
    """Corosync's cs_error_t."""

    OK = 1
    LIBRARY = 2
    VERSION = 3
    INIT = 4
    TIMEOUT = 5
    TRY_AGAIN = 6
    INVALID_PARAM = 7
    NO_MEMORY = 8
    BAD_HANDLE = 9
    BUSY = 10
    ACCESS = 11
    NOT_EXIST = 12
    NAME_TOO_LONG = 13
    EXIST = 14
    NO_SPACE = 15
    INTERRUPT = 16
    NAME_NOT_FOUND = 17
    NO_RESOURCES = 18
    NOT_SUPPORTED = 19
    BAD_OPERATION = 20
    FAILED_OPERATION = 21
    MESSAGE_ERROR = 22
    QUEUE_FULL = 23
    QUEUE_NOT_AVAILABLE = 24
    BAD_FLAGS = 25
    TOO_BIG = 26
    NO_SECTIONS = 27
    CONTEXT_NOT_FOUND = 28
    TOO_MANY_GROUPS = 30
    SECURITY = 100


class CodecError(ValueError):
    """A message cannot be encoded or decoded."""


# -- field formats ------------------------------------------------------------------------------------------


class Kind:
    """The binary format of one field in a Corosync IPC message.

    It wraps a `struct` format string. Its methods convert between the field's Python value and the items that `struct`
    packs.
    """

    def __init__(self, format: str) -> None:
        self.format = format
        self.struct = struct.Struct("=" + format)
        self.size = self.struct.size

    def items(self, value: Any) -> Iterable[Any]:
        return (value,)

    value: Callable[[Iterator[Any]], Any] = next


class Name(Kind):
    """A length-prefixed name in a fixed-size buffer: mar_name_t, mar_cpg_name_t or cs_name_t."""

    def __init__(self, length: str, gap: int, room: int) -> None:
        super().__init__(f"{length}{gap}x{room}s")
        self._room = room

    def items(self, value: Any) -> Iterable[Any]:
        if len(value) > self._room:
            raise CodecError(f"a Corosync name of {len(value)} bytes exceeds the limit of {self._room}")
        return len(value), value

    def value(self, items: Iterator[Any]) -> Any:
        length, data = next(items), next(items)
        if length > self._room:
            raise CodecError(f"a Corosync name declares {length} bytes; the limit is {self._room}")
        return data[:length]


class Text(Kind):
    """NUL-terminated text in a fixed-size buffer."""

    def __init__(self, room: int) -> None:
        super().__init__(f"{room}s")

    def items(self, value: Any) -> Iterable[Any]:
        return (value.encode()[: self.size - 1],)

    def value(self, items: Iterator[Any]) -> Any:
        return next(items).split(b"\0", 1)[0].decode(errors="replace")


class Record(Kind):
    """A binary format for consecutive message fields that decode to one tuple."""

    def __init__(self, make: Callable[..., Any], *kinds: Kind) -> None:
        super().__init__("".join(kind.format for kind in kinds))
        self._make, self._kinds = make, kinds

    def items(self, value: Any) -> Iterable[Any]:
        return [item for kind, part in zip(self._kinds, value) for item in kind.items(part)]

    def value(self, items: Iterator[Any]) -> Any:
        return self._make(*[kind.value(items) for kind in self._kinds])


class Slots(Kind):
    """A binary format for a fixed-capacity array, optionally preceded by the number of entries in use."""

    def __init__(self, kind: Kind, room: int, counted: bool = True) -> None:
        super().__init__("I4x" * counted + f"{room * kind.size}s")
        self._kind, self._room, self._counted = kind, room, counted

    def items(self, value: Any) -> Iterable[Any]:
        data = _pack_values(self._kind, value[: self._room])
        return (min(len(value), self._room), data) if self._counted else (data,)

    def value(self, items: Iterator[Any]) -> Any:
        count = next(items) if self._counted else self._room
        if count > self._room:
            raise CodecError(f"a Corosync IPC message declares {count} values; the limit is {self._room}")
        return _unpack_values(self._kind, next(items), count)


class Array(Kind):
    """The binary format of a variable-length array whose items follow the fixed part of a message.

    The number of items is stored in the fixed part, at the offset declared for the field. `count` is the `struct`
    format of that number. If `count` is empty, no number is stored and the array fills the rest of the message.
    """

    def __init__(self, kind: Kind, count: str = "I") -> None:
        super().__init__(count)
        self.kind = kind

    def items(self, value: Any) -> Iterable[Any]:
        return (len(value),)

    def pack(self, value: Any) -> bytes:
        return _pack_values(self.kind, value)

    def unpack(self, data: bytes) -> Any:
        return _unpack_values(self.kind, data, len(data) // self.kind.size)


class Data(Array):
    """A variable-length byte string that follows the fixed part of a message."""

    def __init__(self, length: str = "") -> None:
        super().__init__(Kind("c"), length)

    def pack(self, value: Any) -> bytes:
        return bytes(value)

    def unpack(self, data: bytes) -> Any:
        return data


def _pack_values(kind: Kind, values: Iterable[Any]) -> bytes:
    return b"".join([kind.struct.pack(*kind.items(value)) for value in values])


def _unpack_values(kind: Kind, data: bytes, count: int) -> tuple[Any, ...]:
    return tuple(kind.value(iter(items)) for items in kind.struct.iter_unpack(data[: count * kind.size]))


U8, I32, U32, U64 = Kind("B"), Kind("i"), Kind("I"), Kind("Q")
WIDE = Kind("I4x")  # a 32-bit integer padded to eight bytes
MAR_NAME = Name("H", 6, 256)
CPG_NAME = Name("I", 4, 128)
CS_NAME = Name("H", 0, 256)


# -- messages -----------------------------------------------------------------------------------------------


def at(offset: int, kind: Kind, **options: Any) -> Any:
    """Declare a message field with its byte offset and binary format."""
    return dataclasses.field(metadata={"offset": offset, "kind": kind}, **options)


@dataclass_transform(frozen_default=True, field_specifiers=(at,))
class Message:
    """The base class of Corosync IPC messages. Each subclass is a dataclass whose fields declare their offsets.

    A message consists of fixed-size fields, padding to a multiple of eight bytes, and any variable-length data. If a
    subclass sets PACKED, the data directly follows the last field instead of the padding. The total length is the same
    in both layouts (docs/protocols/ipc.md 4.1).
    """

    ID: ClassVar[int]
    PACKED: ClassVar[bool] = False
    EXACT: ClassVar[bool] = False  # reject trailing bytes after the last array
    SIZE: ClassVar[int]  #: of the fixed part
    FIELDS: ClassVar[tuple[tuple[str, int, Kind], ...]]  # name, offset and format, in wire order
    _arrays: ClassVar[tuple[tuple[str, Array], ...]]
    _compared: ClassVar[tuple[str, ...]]
    _head: ClassVar[struct.Struct]

    def __init_subclass__(cls) -> None:
        # Frozen only for mypy, because frozen instances take twice as long to create. __repr__ and __eq__ are shared
        # instead of generated per class, because even a small command imports eighty message classes.
        cls.__doc__ = cls.__doc__ or cls.__name__  # keeps dataclasses from generating one
        fields = dataclasses.fields(dataclasses.dataclass(cls, repr=False, eq=False))  # type: ignore[arg-type]
        table = [(field.name, field.metadata["offset"], field.metadata["kind"]) for field in fields]
        cls._compared = tuple(field.name for field in fields if field.compare)
        cls._arrays = tuple((name, kind) for name, _, kind in table if isinstance(kind, Array))
        table.sort(key=lambda entry: entry[1])
        cls.FIELDS = tuple(entry for entry in table if entry[2].size)
        form, end = HEADER.format, HEADER.size
        for _, offset, kind in table:
            form += f"{offset - end}x{kind.format}"
            end = offset + kind.size
        cls.SIZE = (end + 7) // 8 * 8
        cls._head = struct.Struct(form if cls.PACKED else f"{form}{cls.SIZE - end}x")

    def __repr__(self) -> str:
        return f"{type(self).__qualname__}({', '.join(f'{name}={value!r}' for name, value in vars(self).items())})"

    def __eq__(self, other: object) -> bool:
        same = (getattr(self, name) == getattr(other, name) for name in self._compared)
        return type(self) is type(other) and all(same)

    def encode(self) -> bytes:
        """Encode the message with its header. Raises CodecError if a value does not fit."""
        values = self.__dict__
        tail = b"".join([kind.pack(values[name]) for name, kind in self._arrays])
        items = [self.ID, self.SIZE + len(tail)]
        for name, _, kind in self.FIELDS:
            items += kind.items(values[name])
        try:
            return self._head.pack(*items) + tail + bytes(self.SIZE - self._head.size)
        except struct.error as error:
            raise CodecError(f"{type(self).__name__}: {error}") from None

    @classmethod
    def decode(cls, data: bytes) -> Self:
        """Decode a message of this class. Raises CodecError if it is truncated or invalid."""
        if len(data) < cls.SIZE:
            raise CodecError(f"the Corosync IPC message {cls.__name__} has {len(data)} bytes instead of {cls.SIZE}")
        items = iter(cls._head.unpack_from(data)[2:])
        values = {name: kind.value(items) for name, _, kind in cls.FIELDS}
        end = cls._head.size
        for name, array in cls._arrays:
            start = end
            end = start + values[name] * array.kind.size if array.size else len(data)
            if end > len(data):
                raise CodecError(f"the Corosync IPC message {cls.__name__} has {len(data)} bytes instead of {end}")
            values[name] = array.unpack(data[start:end])
        if cls.EXACT and cls._arrays and end != len(data):
            raise CodecError(f"the Corosync IPC message {cls.__name__} of {len(data)} bytes declares a size of {end}")
        message = object.__new__(cls)
        message.__dict__.update(values)
        return message


class Request(Message):
    """Base class of IPC requests to a Corosync service. Subclasses set ANSWER to the response's message id."""

    ANSWER: ClassVar[int]
    EXACT = True

    def ack(self, error: int = CsError.OK) -> bytes:
        """Return a header-only response, as used for most requests and for errors."""
        return plain_response(self.ANSWER, error)


class Response(Message):
    """A service's reply to a request."""

    error: int = at(16, I32, default=CsError.OK, kw_only=True)


class Event(Message):
    """An asynchronous notification from a service. Its error field is unused and often contains garbage."""

    error: int = at(16, I32, default=CsError.OK, kw_only=True, compare=False)


M = TypeVar("M", bound=Message)


class Catalogue(Generic[M]):
    """A decoder for Corosync IPC messages that picks the message class by the id in the header."""

    def __init__(self, what: str, kinds: Iterable[type[M]]) -> None:
        self._what = what
        self.kinds = {kind.ID: kind for kind in kinds}

    def decode(self, data: bytes) -> M:
        """Decode a message according to its id. Raises CodecError if it is invalid or the id is unknown."""
        kind = self.kinds.get(message_id(data))
        if kind is None:
            raise CodecError(f"Corosync IPC: unknown {self._what} {message_id(data)}")
        return kind.decode(data)


class Codec:
    """The decoders for the IPC requests and events of one Corosync service, such as cpg or cmap.

    Responses need no lookup table, because each request determines the type of its response.
    """

    def __init__(self, service: str, *kinds: type[Message]) -> None:
        self.service = service
        self.requests = Catalogue(f"{service} request", [kind for kind in kinds if issubclass(kind, Request)])
        self.events = Catalogue(f"{service} event", [kind for kind in kinds if issubclass(kind, Event)])


def message_id(data: bytes) -> int:
    """Return the id in a message's header. Raises CodecError if the header is truncated."""
    if len(data) < HEADER.size:
        raise CodecError(f"a Corosync IPC message of {len(data)} bytes is shorter than its header")
    return int(HEADER.unpack_from(data)[0])


def plain_response(ident: int, error: int = CsError.OK) -> bytes:
    """Encode a Corosync IPC response that has only a header, with the message id `ident` and an error code.

    Use id 0 to reply to a request that the service has no handler for (docs/protocols/ipc.md 4.1).
    """
    return struct.pack("=i4xi4xi4x", ident, _RESPONSE_HEADER, error)


def response_error(data: bytes) -> int:
    """Return the cs_error_t of a response. Raises CodecError if it is too short."""
    if len(data) < _RESPONSE_HEADER:
        raise CodecError(f"a Corosync IPC response of {len(data)} bytes is shorter than its header")
    return int(struct.unpack_from("=i", data, 16)[0])
