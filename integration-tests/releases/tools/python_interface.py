"""Prints the public interface of the package `loglog` as JSON: each name, and what it is.

The tests run it with today's package, and compare that with what it printed for each release.
"""

import importlib
import inspect
import json
import pkgutil
from collections.abc import Iterator
from types import ModuleType
from typing import Any

Item = tuple[str, dict[str, Any]]

# What the blocking interface and that for asyncio share is private.
SHARED = ("._common", "._replica", "._wait")

# Python calls these for a program, as in `with` and `for`.
SPECIAL = {
    "__aenter__", "__aexit__", "__aiter__", "__anext__", "__await__", "__enter__", "__eq__",
    "__exit__", "__getitem__", "__hash__", "__iter__", "__len__", "__next__",
}


def is_ours(value: object) -> bool:
    return str(getattr(value, "__module__", "")).split(".")[0] == "loglog"


def function(value: Any) -> dict[str, Any]:
    parameters = [
        {"name": it.name, "kind": it.kind.name.lower()}
        | ({} if it.default is it.empty else {"default": repr(it.default)})
        for it in inspect.signature(value).parameters.values()
    ]
    kind = "coroutine function" if inspect.iscoroutinefunction(value) else "function"
    return {"is": kind, "parameters": parameters}


def is_made_by_programs(cls: type) -> bool:
    """The package itself makes the objects whose constructors take one of its private ones."""
    constructor = inspect.getattr_static(cls, "__init__")
    return inspect.isfunction(constructor) and "_native." not in str(constructor.__annotations__)


def members(name: str, cls: type) -> Iterator[Item]:
    public = [base for base in cls.__mro__[1:] if not base.__module__.endswith(SHARED)]
    bases = [f"{base.__module__.split('._')[0]}.{base.__name__}" for base in public]
    yield name, {"is": "class", "bases": bases}
    if is_made_by_programs(cls):
        yield f"{name}.__init__", function(inspect.getattr_static(cls, "__init__"))
    found: dict[str, Any] = {}
    for base in filter(is_ours, reversed(cls.__mro__)):
        found |= dict.fromkeys(getattr(base, "__annotations__", {})) | dict(vars(base))
    for member, value in sorted(found.items()):
        if member in SPECIAL and value is not None:
            yield f"{name}.{member}", {"is": "special method"}
        elif not member.startswith("_"):
            yield f"{name}.{member}", function(value) if callable(value) else {"is": "attribute"}


def items(module: ModuleType) -> Iterator[Item]:
    yield module.__name__, {"is": "module"}
    own = [name for name, value in vars(module).items() if is_ours(value)]
    for name in sorted(getattr(module, "__all__", own)):
        value = getattr(module, name)
        if name.startswith("_") or inspect.ismodule(value):
            continue
        # Without `__all__`, a module also has the private helpers that it imports.
        is_helper = getattr(value, "__module__", "").endswith(SHARED)
        if is_helper and not hasattr(module, "__all__"):
            continue
        path = f"{module.__name__}.{name}"
        if inspect.isclass(value):
            yield from members(path, value)
        else:
            yield path, function(value) if callable(value) else {"is": "attribute"}
    for inner in pkgutil.iter_modules(getattr(module, "__path__", [])):
        if not inner.name.startswith("_"):
            yield from items(importlib.import_module(f"{module.__name__}.{inner.name}"))


if __name__ == "__main__":
    described = items(importlib.import_module("loglog"))
    lines = (f" {json.dumps(name)}: {json.dumps(item)}" for name, item in described)
    print("{\n" + ",\n".join(lines) + "\n}")
