"""Handlers of the `options` commands, which show, set and save the user's preferences."""

from __future__ import annotations

from hashell.shell.preferences import PREFERENCES, find_preference, lookup_preference
from hashell.shell.session import Session


def show(session: Session, words: list[str]) -> None:
    preferences = session.preferences
    wanted = "" if words == ["all"] else "".join(words)
    names = [n for n in PREFERENCES if words or preferences.get(n) != PREFERENCES[n].default]
    names = [n for n in names if n.startswith(wanted) or n.endswith(wanted)]
    if wanted and (not names or lookup_preference(wanted)):
        session.out(preferences.get(find_preference(wanted).name))
        return
    for name in names:
        session.out(f"{name} = {preferences.get(name)}" + (f"    # {PREFERENCES[name].about}" if words else ""))
    if not names:
        session.note("every option has its default; `options show all` lists them")


def set_(session: Session, words: list[str]) -> None:
    session.set_preference(words[0], words[1])
    session.apply_preferences()
    if session.one_line:  # the session ends now, so an unsaved setting would be lost
        save(session, [])


def set_one(name: str, session: Session, words: list[str]) -> None:
    """Handle the command of a single preference. It is named as `options:set_one NAME`."""
    set_(session, [name, "".join(words)])


def save(session: Session, words: list[str]) -> None:
    session.note(f"options saved in {session.preferences.save()}")


def reset(session: Session, words: list[str]) -> None:
    session.preferences.values.clear()
    session.apply_preferences()
    if session.one_line:
        save(session, [])
        return
    session.note("all options were reset to their defaults; `options save` makes that permanent")
