"""Constraints and fencing levels as text: resource sets with their brackets, scores, targets.

See docs/protocols/crm-language.md 4.
"""

from __future__ import annotations

from lxml.etree import _Element as Element

from hashell.grammar.editable_cib import Cib
from hashell.grammar.render.attribute_sets import RenderedStatement, Style, children, rule_text, score_text
from hashell.grammar.render.quoting import quote
from hashell.grammar.syntax_tree import attributes
from hashell.grammar.tokenizer import quote_word
from hashell.model.values.scalars import integer


def member_text(name: str, qualifier: str | None) -> str:
    return f"{name}:{qualifier}" if qualifier else name


def resource_words(element: Element) -> list[str]:
    """Render a constraint's resource set as words of crm syntax: its members and any brackets."""
    qualifier = element.get("action") or element.get("role")
    words = [member_text(ref.get("id", ""), qualifier) for ref in children(element)]
    sequential, require_all = element.get("sequential", "true"), element.get("require-all", "true")
    if require_all == "false":
        tail = ["sequential=true"] if sequential != "false" else []
        return ["[", *words, *tail, "]"]
    if sequential == "false":
        return ["(", *words, ")"]
    return words


def _sets(element: Element, minimum: int = 2) -> list[str]:
    sets = [c for c in children(element) if c.tag == "resource_set"]
    words = [w for s in sets for w in resource_words(s)]
    plain = all(s.get("sequential", "true") == "true" and s.get("require-all", "true") == "true" for s in sets)
    if sum(len(children(s)) for s in sets) == minimum and (plain or len(sets) == 2):
        return ["_rsc_set_", *words]
    return words


def location(keyword: str, element: Element, style: Style) -> RenderedStatement:
    words = [keyword, element.get("id", "")]
    sets = [c for c in children(element) if c.tag == "resource_set"]
    if sets:
        words += ["{", *(w for s in sets for w in resource_words(s)), "}"]
    elif element.get("rsc-pattern") is not None:
        words.append(quote_word(f"/{element.get('rsc-pattern')}/"))
    else:
        words.append(element.get("rsc", ""))
    known = ("id", "rsc", "rsc-pattern", "score", "score-attribute", "node")
    for name in ("role", "resource-discovery"):
        if element.get(name) is not None:
            words.append(f"{name}={element.get(name)}")
    words += [f"{k}={quote(v)}" for k, v in attributes(element) if k not in (*known, "role", "resource-discovery")]
    if element.get("node") is not None:
        score = element.get("score", element.get("score-attribute", ""))
        words += [f"{score_text(score)}:", element.get("node", "")]
    return RenderedStatement(" ".join(words), [rule_text(c, style) for c in children(element) if c.tag == "rule"])


def _pair(element: Element, first: str, second: str, suffix: str) -> list[str]:
    words = []
    for prefix in (first, second):
        qualifier = element.get(f"{prefix}-{suffix}") or element.get(f"{prefix}-instance")
        words.append(member_text(element.get(prefix, ""), qualifier))
    return words


def colocation(keyword: str, element: Element, style: Style) -> RenderedStatement:
    score = element.get("score", element.get("score-attribute", ""))
    words = [keyword, element.get("id", ""), f"{score_text(score)}:"]
    words += _pair(element, "rsc", "with-rsc", "role") if element.get("rsc") else _sets(element)
    if element.get("node-attribute"):
        words.append(f"node-attribute={element.get('node-attribute')}")
    return RenderedStatement(" ".join(words))


def order(keyword: str, element: Element, style: Style) -> RenderedStatement:
    words = [keyword, element.get("id", "")]
    if element.get("kind"):
        words.append(f"{element.get('kind')}:")
    elif element.get("score"):
        words.append(f"{score_text(element.get('score', ''))}:")
    words += _pair(element, "first", "then", "action") if element.get("first") else _sets(element)
    if element.get("symmetrical"):
        words.append(f"symmetrical={element.get('symmetrical')}")
    return RenderedStatement(" ".join(words))


def rsc_ticket(keyword: str, element: Element, style: Style) -> RenderedStatement:
    words = [keyword, element.get("id", ""), f"{element.get('ticket', '')}:"]
    if element.get("rsc"):
        words.append(member_text(element.get("rsc", ""), element.get("rsc-role")))
    else:
        words += _sets(element, 1)
    if element.get("loss-policy"):
        words.append(f"loss-policy={element.get('loss-policy')}")
    return RenderedStatement(" ".join(words))


def _target(level: Element) -> str:
    if level.get("target-attribute") is not None:
        return f"attr:{level.get('target-attribute')}={level.get('target-value', '')}"
    if level.get("target-pattern") is not None:
        return quote_word(f"pattern:{level.get('target-pattern')}")
    return f"{level.get('target', '')}:"


def _index(level: Element) -> int:
    text = level.get("index", "0")
    return integer(text) if text.isdigit() else 0


def fencing_topology(keyword: str, element: Element, style: Style) -> RenderedStatement:
    """Render a fencing topology: one line if all nodes have the same levels, else one line per target."""
    targets: dict[str, list[Element]] = {}
    for level in children(element):
        targets.setdefault(_target(level), []).append(level)
    lines = {t: " ".join(v.get("devices", "") for v in sorted(levels, key=_index)) for t, levels in targets.items()}
    root = element.getroottree().getroot()
    nodes = [n.get("uname", "") for n in root.findall("configuration/nodes/node")]
    is_uniform = sorted(lines) == sorted(f"{n}:" for n in nodes) and len(set(lines.values())) == 1
    # The short form stands for levels 1, 2, … of every host, including remote nodes without an entry.
    is_dense = all(sorted(map(_index, levels)) == [*range(1, len(levels) + 1)] for levels in targets.values())
    if is_uniform and is_dense and sorted(nodes) == sorted(Cib(root).list_host_nodes()):
        return RenderedStatement(f"{keyword} {next(iter(lines.values()))}")
    return RenderedStatement(keyword, [f"{target} {devices}" for target, devices in lines.items()])
