"""Records what a release's manual shows: the code blocks of its pages, and its reference."""

import re
from collections.abc import Callable
from pathlib import Path

BLOCK = re.compile(r"^( *)```\w+\n.*?^\1```$", re.DOTALL | re.MULTILINE)
GENERATED = ("cli", "configuration", "admin-api", "metrics", "errors")


def is_for_users(page: str) -> bool:
    is_generated = page in (f"docs/reference/{it}.md" for it in GENERATED)
    return page.endswith(".md") and "/internals/" not in page and not is_generated


def examples(page: str) -> str:
    """The page's code blocks without their indent. Those of `text` alone are no examples."""
    blocks = [re.sub(f"(?m)^{found[1]}", "", found[0]) for found in BLOCK.finditer(page)]
    if all(it.startswith("```text") for it in blocks):
        return ""
    return "".join(f"\n{it}\n" for it in blocks)


def flags(reference: str) -> str:
    """One line for each command of the reference, with its flags."""
    lines = []
    for section in re.split(r"(?m)^#+ ", reference):
        command, _, text = section.partition("\n")
        if command.startswith("loglog"):
            named = [*re.findall(r"(?m)^\| `(-[^`]*)`", text), *re.findall(r"As above: (.*)", text)]
            found = re.findall(r"(?<![\w<-])--?[a-z][\w-]*", " ".join(named))
            lines.append(" ".join([command, *found]) + "\n")
    return "".join(lines)


def record(pages: list[str], read: Callable[[str], str], to: Path) -> None:
    files = {page: examples(read(page)) for page in pages if is_for_users(page)}
    files["flags.txt"] = flags(read("docs/reference/cli.md"))
    files["defaults.toml"] = re.sub(r"(?m)^#.*\n", "", read("configs/default.toml")).lstrip()
    for name, text in files.items():
        if text:
            (to / name).parent.mkdir(parents=True, exist_ok=True)
            (to / name).write_text(text)
