"""Sphinx configuration for the sources prepared by `tools.site.staging`."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from hashell.model.release import VERSION
from tools.site.crmlexer import CrmLexer

if TYPE_CHECKING:
    from sphinx.application import Sphinx

project, release, copyright = "hashell", VERSION, ""
extensions = ["myst_parser", "sphinx_copybutton"]
myst_heading_anchors = 4
highlight_language = "none"

html_theme = "furo"
html_title = "hashell"
html_theme_options = {
    "light_css_variables": {"color-brand-primary": "#0b6b57", "color-brand-content": "#0b6b57"},
    "dark_css_variables": {"color-brand-primary": "#5fd3b3", "color-brand-content": "#5fd3b3"},
}
pygments_style, pygments_dark_style = "friendly", "github-dark"
html_static_path, templates_path = ["theme/static"], ["theme"]
html_css_files = ["site.css"]
html_show_sphinx = html_show_copyright = html_copy_source = html_show_sourcelink = False
html_use_index = False

# The copy button omits prompts and command output.
copybutton_prompt_text = r"(?:node\d|all|both|witness|web\d)# "
copybutton_prompt_is_regexp = True
copybutton_here_doc_delimiter = "END"
copybutton_line_continuation_character = "\\"


def _template(app: Sphinx, name: str, template: str, context: dict[str, Any], tree: object) -> str | None:
    return "home.html" if name == "index" else None


def setup(app: Sphinx) -> None:
    """Register the crm lexer and the home page template with Sphinx."""
    app.add_lexer("crm", CrmLexer)
    app.connect("html-page-context", _template)
