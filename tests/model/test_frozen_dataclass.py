"""Message classes: their fields are given by name, inherited, and never change."""

from __future__ import annotations

from copy import deepcopy
from typing import Any, ClassVar

import pytest

from hashell.model.frozen_dataclass import Message


class Base(Message):
    kind: ClassVar[str] = "base"
    place: str = ""


class Refused(Base):
    what: str
    reason: str = "no reason"


def test_fields_are_those_of_all_classes_in_their_order() -> None:
    said = Refused(what="it")
    assert said.as_dict() == {"place": "", "what": "it", "reason": "no reason"}
    assert repr(said) == "Refused(place='', what='it', reason='no reason')"
    assert said.copy_with(reason="so").as_dict() == {"place": "", "what": "it", "reason": "so"}


def test_equal_is_what_has_the_same_class_and_values() -> None:
    said = Refused(what="it")
    assert said == Refused(what="it", place="") == deepcopy(said) != Refused(what="that")
    assert Base() != Refused(what="")
    assert len({said, Refused(what="it"), Base()}) == 2


@pytest.mark.parametrize("values", [{}, {"what": "", "who": ""}])
def test_fields_that_are_not_there_or_not_given(values: dict[str, Any]) -> None:
    with pytest.raises(TypeError, match="place, what, reason"):
        Refused(**values)


def test_nothing_changes() -> None:
    said: Any = Refused(what="it")
    with pytest.raises(AttributeError):
        said.what = "that"
    with pytest.raises(AttributeError):
        del said.what
    assert said.what == "it"
