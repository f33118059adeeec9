# SPDX-License-Identifier: MIT
"""Lets MkDocs build the manual from Markdown that is written for a checkout.

The navigation is the table of contents in docs/README.md. A file outside docs/ that a page links to is copied into
the site, under repository/. A link to a missing file or heading is a warning, and so fails the build.
"""
import json
import logging
import os
import re
from itertools import cycle
from pathlib import Path
from typing import Callable

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page
from pygments.formatters import HtmlFormatter

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
CODE_OR_LINK = re.compile(r"^```.*?^```|`[^`\n]*`|\]\((?![a-z]+:)([^)#]*)(#[^)]*)?\)", re.M | re.S)

log = logging.getLogger("mkdocs.hooks")
anchors: set[tuple[Path, str]] = set()
links_to_anchors: list[tuple[Path, Path, str]] = []  # the page, its target, and the anchor


def site_path(source: Path) -> str:
    """Where a file of the checkout is in the site. Source code gets the ending .txt, so that a browser shows it."""
    if source.is_relative_to(DOCS):
        return str(source.relative_to(DOCS))
    return f"repository/{source.relative_to(ROOT)}" + ("" if source.suffix in (".md", ".png") else ".txt")


def replace_links(page: Path, text: str, replace: Callable[[Path, str], str]) -> str:
    """Give each relative link outside code the address that `replace` returns for its target and its #anchor."""
    def replace_match(match: re.Match) -> str:
        if match[1] is None:
            return match[0]
        target = Path(os.path.normpath(page.parent / match[1])) if match[1] else page
        return f"]({replace(target / 'README.md' if target.is_dir() else target, match[2] or '')})"
    return CODE_OR_LINK.sub(replace_match, text)


def slugify(heading: str, separator: str) -> str:
    """The anchor that GitHub gives a heading. MkDocs itself would merge hyphens, as in the name of a flag."""
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)


def on_config(config: MkDocsConfig) -> None:
    # Without this, MkDocs lists every file of repository/ as missing from the navigation.
    logging.getLogger("mkdocs.structure.nav").setLevel(logging.WARNING)
    config.mdx_configs["toc"] = {"slugify": slugify, "permalink": "#"}
    config.nav = [{"Contents": "README.md"}]
    unlisted = {site_path(page) for page in DOCS.rglob("*.md")} - {"README.md"}
    for section in (DOCS / "README.md").read_text().split("\n## ")[1:]:
        entries = re.findall(r"^- \[(.+?)\]\((.+?)\)", section, re.M)
        config.nav.append({section.partition("\n")[0]: [{title: path} for title, path in entries]})
        unlisted -= {path for _, path in entries}
    for path in sorted(unlisted):
        log.warning(f"docs/README.md does not list {path}")
    guides = re.findall(r"^- \[(.+?)\]\(((?:start|build|operate)/.+?)\.md\): (.*)", (DOCS / "README.md").read_text(), re.M)
    config.extra["guides"] = [{"title": title, "location": f"{path}.html", "summary": line} for title, path, line in guides]


def on_files(files: Files, config: MkDocsConfig) -> None:
    pages = [Path(file.abs_src_path) for file in files.documentation_pages()]

    def add(target: Path, _anchor: str) -> str:
        if target.is_file() and not files.get_file_from_path(site_path(target)):
            file = File(site_path(target), config.docs_dir, config.site_dir, config.use_directory_urls)
            file.abs_src_path = str(target)
            files.append(file)
            if target.suffix == ".md":
                pages.append(target)
        return ""

    while pages:
        page = pages.pop()
        replace_links(page, page.read_text(), add)


def on_page_markdown(markdown: str, page: Page, **_) -> str:
    source = Path(page.file.abs_src_path)

    def address(target: Path, anchor: str) -> str:
        if anchor:
            links_to_anchors.append((source, target, anchor))
        return os.path.relpath(site_path(target), os.path.dirname(site_path(source))) + anchor

    return replace_links(source, markdown, address)


def label_cells(table: re.Match) -> str:
    """Give each cell the heading of its column, which a phone shows above it."""
    headings = cycle(re.sub(r'<.*?>|"', "", cell) for cell in re.findall(r"<th\b.*?</th>", table[0]))
    return re.sub(r"<td\b", lambda _: f'<td data-heading="{next(headings)}"', table[0])


def on_page_content(html: str, page: Page, **_) -> str:
    anchors.update((Path(page.file.abs_src_path), "#" + name) for name in re.findall(r'<h\d id="([^"]*)"', html))
    html = re.sub(r"<table>.*?</table>", label_cells, html, flags=re.S)
    # GitHub needs a backslash before a bar in a table, even in code. MkDocs would show that backslash.
    return re.sub(r"<td\b.*?</td>", lambda cell: cell[0].replace("\\|", "|"), html)


def shorten_search_index(path: Path) -> None:
    """Leave out the pages for developers, and each page's entry as a whole, which repeats those of its sections."""
    index = json.loads(path.read_text())
    left_out = ("internals/", "repository/server/", "repository/tests/", "repository/bench/", "index.html")
    index["docs"] = [entry for entry in index["docs"] if "#" in entry["location"] and not entry["location"].startswith(left_out)]
    path.write_text(json.dumps(index))


def on_post_build(config: MkDocsConfig) -> None:
    shorten_search_index(Path(config.site_dir, "search/search_index.json"))
    Path(config.site_dir, "syntax.css").write_text(HtmlFormatter().get_style_defs(".codehilite"))
    for page, target, anchor in links_to_anchors:
        if (target, anchor) not in anchors:
            log.warning(f"{page.relative_to(ROOT)} links to {target.relative_to(ROOT)}{anchor}, which is no heading")
