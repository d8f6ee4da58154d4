#!/usr/bin/env python3
"""Writes a Rust package that uses the whole public interface of a release.

    rust_interface.py SOURCE_TREE OUTPUT_DIR            write the package for this release
    rust_interface.py --check SOURCE_TREE OUTPUT_DIR    compile it with and without features

The interface comes from rustdoc's JSON. Each item becomes a few checks: functions that nothing
calls, and that compile only while the item keeps its signature. `rust_program.rs` is copied beside
them, and runs. Nothing is written unless all of this compiles against the release itself.

`OUTPUT_DIR/contradicted.txt`, if it exists, names checks that a later release has made impossible,
one on each line, below a comment with the reason. They stay in the file, and are switched off.

Set CARGO_TARGET_DIR to keep the build. SOURCE_TREE is only read.
"""

import argparse
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Json = Any
# The crate that defines an item, and the item's path in it. Ids differ from one JSON to the next.
Key = tuple[str, ...]

# The crates with a promise. An item with several paths is named by the first crate that has it.
PUBLIC = ["loglog", "loglog_client", "loglog_archive", "loglog_sim"]
# Modules whose documentation in the release says that any version may change them.
UNPROMISED = {"untyped"}
# The version of rustdoc's JSON that this script reads: that of Rust 1.100.
FORMAT = 61
# Traits that rustdoc lists, and that stable Rust cannot name.
UNSTABLE = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}
# rustdoc says where another library defines an item, which is often a private module. The first
# rule that matches gives the public path. A wrong result does not compile, and needs a new rule.
PUBLIC_PATHS = [
    (r"(?:core|alloc|std)::(sync::(?:atomic|mpsc)|os::unix::net)::(?:.*::)?(\w+)", r"std::\1::\2"),
    (r"(?:core|alloc|std)::(\w+)::(?:.*::)?(\w+)", r"std::\1::\2"),
    (r"tokio::(sync::(?:mpsc|oneshot|watch|broadcast))::(?:.*::)?(\w+)", r"tokio::\1::\2"),
    (r"tokio::(\w+)::(?:.*::)?(\w+)", r"tokio::\1::\2"),
    (r"rand::(rngs)::(?:.*::)?(\w+)", r"rand::\1::\2"),
    (r"futures_core::(\w+)::(\w+)", r"futures_util::\1::\2"),
    (r"serde_core::(\w+)::(\w+)", r"serde::\1::\2"),
    (r"clap_builder::(?:.*::)?(\w+)", r"clap::\1"),
    (r"(\w+)::(?:.*::)?(\w+)", r"\1::\2"),
]

HEADER = """\
//! Every public item of one release. If this file does not compile, a program that was written
//! against that release does not compile either: bring back what went, and leave this file alone.
//!
//! Written by `rust_interface.py`. Nothing here runs.

/// A value of whatever type is needed.
const fn any<T>() -> T { loop {} }
/// A value of a type that has no public name.
const fn like<T>(_: &T) -> T { loop {} }
/// A user's type that implements a trait. `N` tells the implementations apart. Nothing is known of
/// `T`, so a new supertrait such as `Send` is noticed.
struct Mine<const N: usize, T>(T);
"""

MANIFEST = """\
# Written by `rust_interface.py`.
[package]
name = "{name}"
description = "Uses the whole public interface of one release"
edition = "{edition}"
publish = false

[[test]]
name = "{name}"
path = "main.rs"

[features]
default = ["all-features"]
all-features = {features}

[dependencies]
{dependencies}

[lints]
"""


class Unnamed(Exception):
    """A signature has a type or trait of an internal crate that no public crate exports."""


@dataclass
class Check:
    """Code that compiles as long as one fact holds. `@` in it stands for a unique name."""

    name: str
    code: str = ""
    # Instead of code: `Type: Trait`. Those of one type are printed together.
    bound: tuple[str, str] | None = None
    # rustdoc does not say whether this holds, so the compiler is asked.
    is_guess: bool = False
    needs_features: bool = False


@dataclass
class Generics:
    """The parameters of an item, as they are declared and as they are passed on."""

    lifetimes: list[str] = field(default_factory=list)
    declared: list[str] = field(default_factory=list)
    names: list[str] = field(default_factory=list)
    types: list[str] = field(default_factory=list)
    predicates: list[str] = field(default_factory=list)

    def __add__(self, other: Generics) -> Generics:
        return Generics(*(a + b for a, b in zip(vars(self).values(), vars(other).values())))

    def params(self) -> str:
        return angled(self.lifetimes + self.declared)

    def arguments(self) -> str:
        return angled([it.split(":")[0] for it in self.lifetimes] + self.names)

    def turbofish(self) -> str:
        return f"::{angled(self.names)}" if self.names else ""

    def where(self, *more: str) -> str:
        predicates = [*self.predicates, *more]
        return f" where {', '.join(predicates)}" if predicates else ""


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


def variant(value: Json) -> tuple[str, Json]:
    """The name and content of a Rust enum in JSON."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def tupled(parts: list[str]) -> str:
    return f"({', '.join(parts)}{',' if len(parts) == 1 else ''})"


class Crate:
    """rustdoc's JSON of one crate."""

    def __init__(self, path: Path) -> None:
        self.json = json.loads(path.read_text())
        if self.json["format_version"] != FORMAT:
            sys.exit(
                f"{path} has format {self.json['format_version']}, and this script reads {FORMAT}: "
                "set RUSTUP_TOOLCHAIN=1.100.1, or adapt the script"
            )

    def item(self, id: int) -> Json:
        return self.json["index"][str(id)]

    def key(self, id: int) -> Key:
        summary = self.json["paths"][str(id)]
        # A function or a macro may have the name of a module.
        return (*summary["path"], summary["kind"])


class Interface:
    """The crates of a release, and the public paths of their items."""

    def __init__(self, crates: dict[str, Crate]) -> None:
        self.crates = crates
        self.items: dict[Key, tuple[Crate, Json]] = {}
        for crate in crates.values():
            for id, summary in crate.json["paths"].items():
                if summary["crate_id"] == 0 and id in crate.json["index"]:
                    self.items[crate.key(id)] = (crate, crate.item(id))
        self.paths: dict[Key, list[str]] = {}
        for name in PUBLIC:
            if name in crates:
                crate = crates[name]
                found = self.exports(crate, crate.item(crate.json["root"]), name)
                for path, key in sorted(set(found), key=lambda it: (it[0].count(":"), it)):
                    self.paths.setdefault(key, []).append(path)

    def exports(self, crate: Crate, module: Json, prefix: str) -> Iterator[tuple[str, Key]]:
        for item in map(crate.item, module["inner"]["module"]["items"]):
            kind, inner = variant(item["inner"])
            if item["visibility"] != "public" or kind == "impl" or item["name"] in UNPROMISED:
                continue
            id = inner["id"] if kind == "use" else item["id"]
            if kind == "use" and inner["is_glob"]:
                # A private module has no path.
                is_here = str(id) in crate.json["index"]
                source = (crate, crate.item(id)) if is_here else self.items[crate.key(id)]
                yield from self.exports(*source, prefix)
                continue
            key = crate.key(id)
            path = f"{prefix}::{inner['name'] if kind == 'use' else item['name']}"
            yield path, key
            if key[-1] == "module" and key in self.items:
                yield from self.exports(*self.items[key], path)


@dataclass
class Printer:
    """Prints the types of one crate's JSON as a user would write them."""

    interface: Interface
    crate: Crate
    # What to print for `Self`.
    self_type: str = "Self"
    # What to print for a lifetime that the source leaves out.
    elided: str = "'_"
    # Whether to print `_` for a type without a public name, instead of raising `Unnamed`.
    infers: bool = False

    def but(self, **changes: Any) -> Printer:
        return Printer(**(vars(self) | changes))

    def path(self, path: Json) -> str:
        key = self.crate.key(path["id"])
        if key in self.interface.paths:
            return self.interface.paths[key][0] + self.arguments(path["args"])
        if key[0] in self.interface.crates:
            _, item = self.interface.items.get(key, (None, None))
            if key[-1] == "type_alias" and item and not self.arguments(path["args"]):
                crate = self.interface.items[key][0]
                return self.but(crate=crate).type(item["inner"]["type_alias"]["type"])
            raise Unnamed("::".join(key[:-1]))
        defined = "::".join(key[:-1])
        rule, public = next(it for it in PUBLIC_PATHS if re.fullmatch(it[0], defined))
        return re.sub(f"^{rule}$", public, defined) + self.arguments(path["args"])

    def arguments(self, arguments: Json) -> str:
        if arguments is None:
            return ""
        kind, inner = variant(arguments)
        if kind == "parenthesized":
            own = self.but(elided="'_")
            output = f" -> {own.type(inner['output'])}" if inner["output"] else ""
            return f"({', '.join(map(own.type, inner['inputs']))}){output}"
        parts = []
        for kind, argument in map(variant, inner["args"]):
            if kind == "lifetime":
                parts.append(self.lifetime(argument))
            else:
                parts.append(self.type(argument) if kind == "type" else argument["expr"])
        for constraint in inner["constraints"]:
            kind, binding = variant(constraint["binding"])
            if kind == "equality":
                parts.append(f"{constraint['name']} = {self.type(binding['type'])}")
            else:
                parts.append(f"{constraint['name']}: {self.bounds(binding)}")
        return angled(parts)

    def lifetime(self, name: str | None) -> str:
        return self.elided if name in (None, "'_") else str(name)

    def bounds(self, bounds: Json) -> str:
        parts = []
        for kind, bound in map(variant, bounds):
            if kind == "trait_bound":
                maybe = "?" if bound["modifier"] == "maybe" else ""
                parts.append(binder(bound["generic_params"]) + maybe + self.path(bound["trait"]))
            elif kind == "outlives":
                parts.append(self.lifetime(bound))
            else:
                captured = [self.lifetime(variant(it)[1]) for it in bound]
                parts.append(f"use<{', '.join(captured)}>")
        return " + ".join(parts)

    def type(self, type: Json) -> str:
        try:
            return self.named(type)
        except Unnamed:
            if self.infers:
                return "_"
            raise

    def named(self, type: Json) -> str:
        kind, inner = variant(type)
        match kind:
            case "resolved_path":
                return self.path(inner)
            case "generic":
                return self.self_type if inner == "Self" else str(inner)
            case "primitive":
                return "!" if inner == "never" else str(inner)
            case "tuple":
                return tupled([self.type(it) for it in inner])
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                lifetime = f"{self.lifetime(inner['lifetime'])} ".replace("'_ ", "")
                target = self.type(inner["type"])
                if target.startswith(("dyn ", "impl ")) and "+" in target:
                    target = f"({target})"
                return f"&{lifetime}{'mut ' if inner['is_mutable'] else ''}{target}"
            case "impl_trait":
                return "_" if self.infers else f"impl {self.bounds(inner)}"
            case "dyn_trait":
                parts = [
                    binder(it["generic_params"]) + self.path(it["trait"]) for it in inner["traits"]
                ]
                outlives = [self.lifetime(inner["lifetime"])] if inner["lifetime"] else []
                return f"dyn {' + '.join(parts + outlives)}"
            case "function_pointer":
                own = self.but(elided="'_")
                inputs = ", ".join(own.type(it) for _, it in inner["sig"]["inputs"])
                output = inner["sig"]["output"]
                arrow = f" -> {own.type(output)}" if output else ""
                return f"{binder(inner['generic_params'])}fn({inputs}){arrow}"
            case "qualified_path":
                owner = self.type(inner["self_type"])
                # The path is empty if the source says `T::Name`.
                if inner["trait"] and inner["trait"]["path"]:
                    owner = f"<{owner} as {self.path(inner['trait'])}>"
                return f"{owner}::{inner['name']}{self.arguments(inner['args'])}"
        raise NotImplementedError(f"a type of the kind {kind}")

    def generics(self, generics: Json) -> Generics:
        result = Generics()
        for param in generics["params"]:
            name = param["name"]
            kind, inner = variant(param["kind"])
            if kind == "lifetime":
                outlives = " + ".join(inner["outlives"])
                result.lifetimes.append(f"{name}: {outlives}" if outlives else name)
            elif kind == "const":
                result.declared.append(f"const {name}: {self.type(inner['type'])}")
                result.names.append(name)
            elif not inner["is_synthetic"]:
                bounds = self.bounds(inner["bounds"])
                result.declared.append(f"{name}: {bounds}" if bounds else name)
                result.names.append(name)
                result.types.append(name)
        for kind, inner in map(variant, generics["where_predicates"]):
            if kind == "bound_predicate":
                subject = binder(inner["generic_params"]) + self.type(inner["type"])
                result.predicates.append(f"{subject}: {self.bounds(inner['bounds'])}")
            else:
                result.predicates.append(f"{inner['lifetime']}: {' + '.join(inner['outlives'])}")
        return result

    def fake(self, type: Json) -> str:
        """An expression of this type, which may have no public name."""
        inferred = self.but(infers=True)
        for bound in type.get("impl_trait", []):
            arguments = bound.get("trait_bound", {}).get("trait", {}).get("args") or {}
            if closure := arguments.get("parenthesized"):
                inputs = ", ".join(f"_: {inferred.type(it)}" for it in closure["inputs"])
                return f"|{inputs}| any::<{inferred.type(closure['output'] or {'tuple': []})}>()"
        return f"any::<{inferred.type(type)}>()"

    def is_named(self, type: Json) -> bool:
        try:
            self.but(infers=False).type(type)
        except Unnamed:
            return False
        return True


def binder(params: Json) -> str:
    return f"for{angled([it['name'] for it in params])} " if params else ""


def implies(given: Generics, subject: str, bound: str) -> str:
    """Code that compiles if `subject: bound` follows from the bounds of `given`."""
    needs = f"fn needs{given.params()}(){given.where(f'{subject}: {bound}')} {{}}"
    return f"fn @{given.params()}(){given.where()} {{ {needs} needs{given.turbofish()}() }}"


def can_grow(item: Json) -> bool:
    return "non_exhaustive" in item["attrs"]


def fields_of(crate: Crate, shape: Json) -> tuple[list[tuple[str, Json]], bool]:
    """The public fields of a struct or variant with their types, and whether it has no others."""
    kind, inner = variant(shape)
    if inner is None:
        return [], True
    ids = inner if kind == "tuple" else inner["fields"]
    items = [crate.item(id) for id in ids if id is not None]
    is_whole = None not in ids if kind == "tuple" else not inner["has_stripped_fields"]
    return [(it["name"], it["inner"]["struct_field"]) for it in items], is_whole


def literal(path: str, shape: Json, fields: list[tuple[str, Json]]) -> str:
    kind, inner = variant(shape)
    if inner is None:
        return path
    if kind == "tuple":
        return f"{path}({', '.join('any()' for _ in fields)})"
    return f"{path} {{ {', '.join(f'{name}: any()' for name, _ in fields)} }}"


class Checks:
    """Finds the checks of a release."""

    def __init__(self, interface: Interface) -> None:
        self.interface = interface
        self.all: list[Check] = []
        self.implementations = itertools.count()
        # Types without a public name that a user can get a value of, as `config.settings`: for
        # each a name for people, and an expression.
        self.reached: dict[Key, tuple[str, str]] = {}
        for key, paths in sorted(interface.paths.items(), key=lambda it: it[1]):
            self.item(key, paths)
        done: set[Key] = set()
        while pending := [key for key in self.reached if key not in done]:
            for key in pending:
                self.unnamed_type(key, *self.reached[key])
            done.update(pending)

    def add(self, name: str, code: str, is_guess: bool = False) -> None:
        self.all.append(Check(name, code, is_guess=is_guess))

    def unchecked(self, label: str) -> None:
        self.add(f"Not checked: the types without a public name in {label}", "")

    def item(self, key: Key, paths: list[str]) -> None:
        if key not in self.interface.items or key[-1] in ("module", "macro"):
            for path in paths:
                self.add(path, f"use {path} as _;")
            return
        crate, item = self.interface.items[key]
        printer = Printer(self.interface, crate)
        kind, inner = variant(item["inner"])
        if kind in ("struct", "enum", "type_alias"):
            self.named_type(printer, item, paths)
            return
        for path in paths:
            if kind == "function":
                self.function(printer, path, path, inner, Generics())
            elif kind == "constant":
                self.constant(printer, path, path, inner["type"], Generics())
            elif kind == "trait":
                self.trait(printer, path, inner)
            else:
                raise NotImplementedError(f"{path} is a {kind}")

    def named_type(self, printer: Printer, item: Json, paths: list[str]) -> None:
        kind, inner = variant(item["inner"])
        path, generics = paths[0], printer.generics(inner["generics"])
        own = path + generics.arguments()
        printer = printer.but(self_type=own)
        for other in paths:
            same = f"(it: {other}{generics.arguments()}) -> {own}"
            self.add(other, f"fn @{generics.params()}{same}{generics.where()} {{ it }}")
        params = [variant(it["kind"])[1] for it in inner["generics"]["params"]]
        if params and all(it.get("default") for it in params):
            self.add(f"{path} with default parameters", f"type @ = {path};")

        def body(code: str) -> str:
            return f"fn @{generics.params()}(mut it: {own}){generics.where()} {{ {code} }}"

        if kind == "type_alias":
            self.add(f"{path} is an alias", body(self.value(printer, "it", inner["type"])))
            self.reach(printer, path, f"any::<{own}>()", inner["type"], generics)
            return
        if kind == "struct":
            fields, is_whole = fields_of(printer.crate, inner["kind"])
            for name, type in fields:
                label = f"{path}.{name}"
                self.add(label, body(self.value(printer, f"it.{name}", type)))
                self.reach(printer, label, f"like(&any::<{own}>().{name})", type, generics)
            if is_whole and not can_grow(item):
                self.add(f"{path} literal", body(f"it = {literal(path, inner['kind'], fields)};"))
        else:
            arms = []
            for case in map(printer.crate.item, inner["variants"]):
                label, shape = f"{path}::{case['name']}", case["inner"]["variant"]["kind"]
                arms.append(f"{label} {{ .. }} => {{}}")
                self.add(label, body(f"if let {label} {{ .. }} = it {{}}"))
                fields, is_whole = fields_of(printer.crate, shape)
                for name, type in fields:
                    pattern = f"{label} {{ {name}: field, .. }}"
                    value = self.value(printer, "*field", type)
                    self.add(f"{label}.{name}", body(f"if let {pattern} = &mut it {{ {value} }}"))
                    taken = f"(match &any::<{own}>() {{ {pattern} => like(field), _ => any() }})"
                    self.reach(printer, f"{label}.{name}", taken, type, generics)
                if is_whole and not can_grow(case):
                    self.add(f"{label} literal", body(f"it = {literal(label, shape, fields)};"))
                if number := case["inner"]["variant"]["discriminant"]:
                    code = f"const _: () = assert!({label} as i128 == {number['value']});"
                    self.add(f"{label} as a number", code)
            if not can_grow(item) and not inner["has_stripped_variants"]:
                self.add(f"{path} exhaustive match", body(f"match it {{ {' '.join(arms)} }}"))
        for block in self.blocks(printer, inner):
            self.block(printer, path, block)

    def blocks(self, printer: Printer, type: Json) -> Iterator[Json]:
        """The `impl` blocks of a type, without those that every type has."""
        for id in type["impls"]:
            block = printer.crate.item(id)["inner"]["impl"]
            if block["blanket_impl"] or block["is_negative"]:
                continue
            if not block["trait"] or printer.crate.key(block["trait"]["id"])[-2] not in UNSTABLE:
                yield block

    def members(self, printer: Printer, block: Json) -> Iterator[tuple[str, str, Json]]:
        for item in map(printer.crate.item, block["items"]):
            yield (item["name"], *variant(item["inner"]))

    def block(self, printer: Printer, path: str, block: Json) -> None:
        try:
            own = printer.type(block["for"])
            printer = printer.but(self_type=own)
            generics = printer.generics(block["generics"])
            if block["is_synthetic"]:
                # rustdoc leaves out the bounds that the type itself has.
                _, type = variant(printer.crate.item(block["for"]["resolved_path"]["id"])["inner"])
                declared = printer.generics(type["generics"])
                bounded = [it for it in declared.declared if re.match(r"\w+: ", it)]
                generics.predicates += bounded + declared.predicates
            trait = block["trait"] and self.implemented(printer, block)
        except Unnamed:
            # A conversion from an internal type, or an internal trait: no user can ask for it.
            return
        if trait:
            name = f"{own}: {trait}"
            if generics.params() or re.search("&(?!'static)|'_", name):
                lifetime = Generics(lifetimes=["'any"])
                printer = printer.but(elided="'any")
                subject, trait = printer.type(block["for"]), self.implemented(printer, block)
                self.add(name, implies(lifetime + generics, subject, trait))
            else:
                self.all.append(Check(name, bound=(own, trait)))
            return
        if "'_" in own:
            own = printer.but(elided="'any").type(block["for"])
            printer, generics = printer.but(self_type=own), Generics(["'any"]) + generics
        for name, kind, inner in self.members(printer, block):
            label, qualified = f"{path}::{name}", f"<{own}>::{name}"
            if kind == "function":
                self.function(printer, label, qualified, inner, generics)
            else:
                self.constant(printer, label, qualified, inner["type"], generics)

    def implemented(self, printer: Printer, block: Json) -> str:
        """The trait of an `impl` block, with the associated types that the block chooses."""
        trait = printer.path(block["trait"])
        chosen = [
            f"{name} = {printer.type(inner['type'])}"
            for name, kind, inner in self.members(printer, block)
            if kind == "assoc_type" and printer.is_named(inner["type"])
        ]
        base, _, arguments = trait.partition("<")
        return base + angled(([arguments[:-1]] if arguments else []) + chosen)

    def value(self, printer: Printer, place: str, type: Json) -> str:
        """A statement that needs `place` to have exactly this type: a pointer is not coerced."""
        return f"let _: *mut {printer.but(infers=True).type(type)} = &raw mut {place};"

    def constant(self, printer: Printer, name: str, path: str, type: Json, outer: Generics) -> None:
        code = f"let _: {printer.but(infers=True).type(type)} = const {{ {path} }};"
        self.add(name, f"fn @{outer.params()}(){outer.where()} {{ {code} }}")

    def function(
        self, printer: Printer, name: str, path: str, function: Json, outer: Generics
    ) -> None:
        """Wraps a function in one with the same signature."""
        own = printer.generics(function["generics"])
        generics = outer + own
        inputs, output = function["sig"]["inputs"], function["sig"]["output"] or {"tuple": []}
        returns = printer
        parameters, arguments, fakes = [], [], []
        for index, (parameter, type) in enumerate(inputs):
            if not printer.is_named(type):
                arguments.append(printer.fake(type))
                fakes.append(arguments[-1])
                continue
            text = printer.type(type)
            if parameter == "self" and "borrowed_ref" in type:
                # The wrapper has no `self` from which its result could borrow without saying so.
                lifetime = type["borrowed_ref"]["lifetime"]
                if not lifetime:
                    lifetime, generics = "'it", Generics(["'it"]) + generics
                    text = f"&'it {text[1:]}"
                returns = printer.but(elided=lifetime)
            parameters.append(f"a{index}: {text}")
            arguments.append(f"a{index}")
            fakes.append(printer.fake(type))
        header = function["header"]
        call = f"{path}{own.turbofish()}({', '.join(arguments)})"
        result = f"{call}.await" if header["is_async"] else call
        if header["is_unsafe"]:
            raise NotImplementedError(f"{name} is unsafe")
        start = f"fn @{generics.params()}({', '.join(parameters)})"
        prefix = "const " if header["is_const"] else "async " if header["is_async"] else ""
        if printer.is_named(output):
            arrow = "" if output == {"tuple": []} else f" -> {returns.type(output)}"
            self.add(name, f"{prefix}{start}{arrow}{generics.where()} {{ {result} }}")
        else:
            code = f"std::mem::forget::<{printer.but(infers=True).type(output)}>({result})"
            self.add(name, f"{prefix}{start}{generics.where()} {{ {code} }}")
            fake = f"{path}({', '.join(fakes)})"
            fake = f"loglog::block_on({fake})" if header["is_async"] else fake
            self.reach(printer, f"{name}()", fake, output, generics)
        if header["is_async"] or "impl_trait" in output:
            # The caller sees these traits of a future or an iterator, though no signature has them.
            shared = [f"{it}: Send + Sync" for it in generics.types]
            start = re.sub(r"\bimpl ", "impl Send + Sync + ", start.replace("&impl", "& impl"))
            start = re.sub(r"(&(?:'\w+)? ?(?:mut )?)(impl [^,()]*)", r"\1(\2)", start)
            for trait in ("Send", "Sync", "Unpin"):
                code = f"fn needs(_: impl {trait}) {{}} needs({call})"
                code = f"{start}{generics.where(*shared)} {{ {code} }}"
                self.add(f"{name} returns {trait}", code, is_guess=True)

    def trait(self, printer: Printer, path: str, trait: Json) -> None:
        generics = printer.generics(trait["generics"])
        if generics.params() or generics.predicates:
            raise NotImplementedError(f"{path} has parameters or a where clause")
        user = Generics(declared=[f"User: {path}"], names=["User"], types=["User"])
        caller = printer.but(self_type="User")
        if trait["bounds"]:
            self.add(f"{path} supertraits", implies(user, "User", caller.bounds(trait["bounds"])))
        if trait["is_dyn_compatible"] and not any(
            kind == "assoc_type" for _, kind, _ in self.members(printer, trait)
        ):
            self.add(f"dyn {path}", f"fn @(_: &dyn {path}) {{}}")
        mine = Generics()
        required: list[str] = []
        provided: list[str] = []
        for name, kind, inner in self.members(printer, trait):
            label = f"{path}::{name}"
            if kind == "function":
                self.function(caller, label, f"<User as {path}>::{name}", inner, user)
                code, has_default = self.method(printer, name, inner), inner["has_body"]
            elif kind == "assoc_const":
                self.constant(caller, label, f"<User as {path}>::{name}", inner["type"], user)
                code = f"const {name}: {printer.type(inner['type'])} = any();"
                has_default = inner["value"] is not None
            else:
                bounds = printer.bounds(inner["bounds"])
                self.add(label, implies(user, f"User::{name}", bounds or "Sized"))
                mine += Generics(declared=[f"My{name}: {bounds}"], names=[f"My{name}"])
                code, has_default = f"type {name} = My{name};", False
            (provided if has_default else required).append(code)
        supertraits = [f"Self: {printer.bounds(trait['bounds'])}"] if trait["bounds"] else []
        implementations = {"implemented": required}
        if provided:
            implementations["implemented with provided methods"] = required + provided
        for how, members in implementations.items():
            own = f"Mine<{next(self.implementations)}, {tupled(['Any', *mine.names])}>"
            start = f"impl{angled(['Any', *mine.declared])} {path} for {own}"
            start += mine.where(*supertraits)
            self.add(f"{path} {how}", f"{start} {{ {' '.join(members)} }}")

    def method(self, printer: Printer, name: str, function: Json) -> str:
        """A user's implementation of a trait's method."""
        generics, output = printer.generics(function["generics"]), function["sig"]["output"]
        parameters = [
            f"{'self' if parameter == 'self' else '_'}: {printer.type(type)}"
            for parameter, type in function["sig"]["inputs"]
        ]
        arrow = f" -> {printer.type(output)}" if output else ""
        body = "loop {}"
        if arrow.startswith(" -> impl std::future::Future"):
            body = "std::future::pending()"
        start = f"{'async ' if function['header']['is_async'] else ''}fn {name}{generics.params()}"
        return f"{start}({', '.join(parameters)}){arrow}{generics.where()} {{ {body} }}"

    def reach(
        self, printer: Printer, label: str, value: str, type: Json, generics: Generics
    ) -> None:
        """Notes the types without a public name that a user can take out of `value`."""
        if printer.is_named(type):
            return
        if generics.names:
            self.unchecked(label)
            return
        kind, inner = variant(type)
        inside = []
        if kind == "borrowed_ref":
            inside = [(f"like({value})", inner["type"])]
        elif kind == "tuple":
            inside = [(f"{value}.{index}", it) for index, it in enumerate(inner)]
        elif kind == "resolved_path":
            key = printer.crate.key(inner["id"])
            if key in self.interface.items and key[-1] in ("struct", "enum"):
                self.reached.setdefault(key, (label, value))
                return
            ways = {
                "Arc": [f"like(&*{value})"],
                "Box": [f"like(&*{value})"],
                "Option": [f"{value}.unwrap()"],
                "Result": [f"{value}.ok().unwrap()", f"{value}.err().unwrap()"],
                "Vec": [f"{value}.remove(0)"],
            }.get(key[-2], [])
            arguments = inner["args"]["angle_bracketed"]["args"] if inner["args"] else []
            inside = [(way, it["type"]) for way, it in zip(ways, arguments)]
        if not inside:
            self.unchecked(label)
        for way, it in inside:
            self.reach(printer, label, way, it, generics)

    def unnamed_type(self, key: Key, label: str, value: str) -> None:
        """What a user can do with a value without naming its type: fields, methods and traits."""
        crate, item = self.interface.items[key]
        printer = Printer(self.interface, crate, self_type="_", infers=True)
        kind, inner = variant(item["inner"])

        def add(name: str, code: str) -> None:
            self.add(name, f"fn @() {{ let mut it = {value}; {code} }}")

        for name, type in fields_of(crate, inner["kind"])[0] if kind == "struct" else []:
            add(f"{label}.{name}", self.value(printer, f"it.{name}", type))
            self.reach(printer, f"{label}.{name}", f"{value}.{name}", type, Generics())
        traits = []
        for block in self.blocks(printer, inner):
            if block["trait"]:
                is_own = block["for"].get("resolved_path", {}).get("id") == item["id"]
                is_named = printer.is_named({"resolved_path": block["trait"]})
                if is_own and is_named and not block["generics"]["params"]:
                    traits.append(printer.path(block["trait"]))
                continue
            for name, kind, function in self.members(printer, block):
                inputs = function["sig"]["inputs"] if kind == "function" else []
                if not inputs or inputs[0][0] != "self":
                    continue
                if function["generics"]["params"] or function["header"]["is_async"]:
                    self.unchecked(f"{label}.{name}()")
                    continue
                call = f"{name}({', '.join(printer.fake(it) for _, it in inputs[1:])})"
                output = function["sig"]["output"] or {"tuple": []}
                add(f"{label}.{name}()", f"let _: {printer.type(output)} = it.{call};")
                self.reach(printer, f"{label}.{name}()", f"{value}.{call}", output, Generics())
        if traits:
            add(f"{label} traits", f"fn needs(_: impl {' + '.join(traits)}) {{}} needs(it)")


def program(checks: list[Check], contradicted: set[str]) -> tuple[str, list[list[Check]]]:
    """The text of `interface.rs`, and for each of its lines the checks that it belongs to."""
    lines = HEADER.splitlines()
    owners: list[list[Check]] = [[] for _ in lines]

    def together(check: Check) -> object:
        is_plain = check.bound and check.name not in contradicted
        return (check.bound[0], check.needs_features) if is_plain and check.bound else id(check)

    for number, (_, members) in enumerate(itertools.groupby(checks, together)):
        group = list(members)
        first = group[0]
        name, code = first.name, first.code
        if first.bound:
            traits = " + ".join(it.bound[1] for it in group if it.bound)
            name = name if len(group) == 1 else f"{first.bound[0]} traits"
            code = f"fn @() where {first.bound[0]}: {traits} {{}}"
        text = ["", *wrapped(name, "// ", "//     ")]
        if first.name in contradicted:
            text += ['#[cfg(any())] // Never compiled: see `contradicted.txt`.']
        if first.needs_features:
            text += ['#[cfg(feature = "all-features")]']
        text += wrapped(code.replace("@", f"_{number}"), "", "    ")
        lines += text
        owners += [group] * len(text)
    return "\n".join(lines) + "\n", owners


def wrapped(text: str, first: str, later: str) -> list[str]:
    return textwrap.wrap(
        text, 100, initial_indent=first, subsequent_indent=later, break_long_words=False,
        break_on_hyphens=False,
    )


def contradicted_in(path: Path, checks: list[Check]) -> set[str]:
    """The names of the checks that the list at `path` leaves out."""
    names: set[str] = set()
    has_reason = False
    for line in path.read_text().splitlines() if path.exists() else []:
        if not line or line.startswith("#"):
            has_reason = bool(line)
            continue
        pattern = re.escape(line).replace(r"\*", ".*")
        found = {it.name for it in checks if re.fullmatch(pattern, it.name)}
        if not found:
            sys.exit(f"{path}: no check is named `{line}`; see the comments in interface.rs")
        if not has_reason:
            sys.exit(f"{path}: write a comment with the reason above `{line}`")
        names |= found
    return names


class Build:
    """A package in a temporary folder that depends on the public crates of a source tree."""

    def __init__(self, tree: Path, folder: Path) -> None:
        self.tree, self.folder = tree, folder
        self.target = Path(os.environ.get("CARGO_TARGET_DIR", folder / "target")).resolve()
        self.workspace = tomllib.loads((tree / "Cargo.toml").read_text())["workspace"]
        metadata = self.cargo("metadata", "--no-deps", "--format-version=1", cwd=tree)
        # By the name of their library.
        self.packages: dict[str, Json] = {
            target["name"]: package
            for package in json.loads(metadata)["packages"]
            for target in package["targets"]
            if "lib" in target["kind"]
        }
        self.public = [name for name in PUBLIC if name in self.packages]

    def cargo(self, *arguments: str, cwd: Path | None = None, check: bool = True) -> str:
        environment = os.environ | {
            "CARGO_TARGET_DIR": str(self.target),
            # It allows JSON. It is set for every command, since a change makes cargo build again.
            "RUSTC_BOOTSTRAP": "1",
            "RUSTDOCFLAGS": "-Z unstable-options --output-format json --document-hidden-items "
            "--cap-lints allow",
        }
        return subprocess.run(
            ["cargo", *arguments], cwd=cwd or self.folder, env=environment, check=check,
            stdout=subprocess.PIPE, text=True,
        ).stdout

    def used(self, name: str) -> set[str]:
        """A crate of the tree, and all crates of the tree that it depends on."""
        needs = {it["name"] for it in self.packages[name]["dependencies"] if it["kind"] is None}
        others = [other for other, it in self.packages.items() if it["name"] in needs]
        return {name}.union(*map(self.used, others))

    def features(self) -> list[str]:
        return [
            f"{dependency(name)}/{feature}"
            for name in self.public
            for feature in self.packages[name]["features"]
        ]

    def libraries(self, text: str) -> list[str]:
        """Lines of a manifest for the other libraries that `text` names, in their versions."""
        lines = []
        for name, it in self.workspace["dependencies"].items():
            if re.search(rf"(?<![\w:]){name.replace('-', '_')}::", text) and "loglog" not in name:
                lines.append(library(name, {"version": it} if isinstance(it, str) else it))
        return lines

    def prepare(self, features: list[str], libraries: list[str], has_features: bool) -> None:
        lines = []
        for name in self.public:
            package = self.packages[name]
            path = json.dumps(str(Path(package["manifest_path"]).parent))
            # The package may have had another name than today.
            features = [
                it.replace(f"{dependency(name)}/", f"{package['name']}/") for it in features
            ]
            lines.append(f"{package['name']} = {{ path = {path}, default-features = false }}")
        manifest = MANIFEST.format(
            name="release", edition=self.workspace["package"]["edition"],
            features=json.dumps(features), dependencies="\n".join(lines + libraries),
        )
        default = '["all-features"]' if has_features else "[]"
        manifest = manifest.replace('= ["all-features"]', f"= {default}")
        manifest += "\n[workspace]\n[lib]\npath = 'lib.rs'\n"
        (self.folder / "Cargo.toml").write_text(manifest)
        (self.folder / "lib.rs").touch()
        shutil.copy(Path(__file__).with_name("rust_program.rs"), self.folder / "main.rs")
        shutil.copy(self.tree / "Cargo.lock", self.folder)

    def checks(self, has_features: bool) -> list[Check]:
        self.prepare(self.features(), [], has_features)
        names = sorted(set().union(*map(self.used, self.public)))
        packages = [f"--package={self.packages[name]['name']}" for name in names]
        for name in names:
            # Otherwise cargo may keep the JSON of another tree or of other features.
            (self.target / "doc" / f"{name}.json").unlink(missing_ok=True)
        self.cargo("doc", "--no-deps", "--lib", *packages)
        crates = {name: Crate(self.target / "doc" / f"{name}.json") for name in names}
        return Checks(Interface(crates)).all

    def errors(self) -> list[Json]:
        output = self.cargo("check", "--tests", "--message-format=json", check=False)
        messages = [json.loads(line) for line in output.splitlines()]
        errors = [
            it["message"] for it in messages
            if it["reason"] == "compiler-message" and it["message"]["level"] == "error"
        ]
        if not errors and not (messages and messages[-1].get("success")):
            sys.exit("cargo has failed: see above")
        return errors


def library(name: str, entry: Json) -> str:
    """A line of a manifest. It asks for no feature that the release did not, so that the workspace
    builds no more than before."""
    defaults = "" if entry.get("default-features", True) else ", default-features = false"
    return f'{name} = {{ version = "{entry["version"]}"{defaults} }}'


def dependency(crate: str) -> str:
    """The name under which today's workspace has the package of a public library."""
    return "loglog-node" if crate == "loglog" else crate.replace("_", "-")


def without_wrong_guesses(build: Build, checks: list[Check]) -> list[Check]:
    """Compiles the checks against their release. Only a guess may fail, and is then left out."""
    while True:
        text, owners = program(checks, set())
        (build.folder / "interface.rs").write_text(text)
        build.prepare(build.features(), build.libraries(text), has_features=True)
        errors = build.errors()
        if not errors:
            return checks
        wrong, faults = set(), []
        for error in errors:
            spans = [it for it in error["spans"] if it["is_primary"]]
            lines = [it["line_start"] for it in spans if it["file_name"] == "interface.rs"]
            failed = owners[lines[0] - 1] if lines else []
            # Another error in a guess is a fault of this script, and must not hide a check.
            is_answer = re.search("cannot be (sent|shared|unpinned)", error["message"])
            if failed and failed[0].is_guess and is_answer:
                wrong.add(id(failed[0]))
            else:
                faults.append(error["rendered"])
        if faults:
            sys.exit("".join(faults) + "The program does not compile against its own release.")
        print(f"These errors were expected: {len(wrong)} guesses are left out.", file=sys.stderr)
        checks = [it for it in checks if id(it) not in wrong]


def write(build: Build, output: Path) -> None:
    always = {it.name for it in build.checks(has_features=False)}
    checks = build.checks(has_features=True)
    for it in checks:
        it.needs_features = it.name not in always
    checks = without_wrong_guesses(build, checks)
    contradicted = contradicted_in(output / "contradicted.txt", checks)
    text, _ = program(checks, contradicted)
    ours = [f"{dependency(name)}.workspace = true" for name in build.public]
    manifest = MANIFEST.format(
        name=f"release-{output.parent.name}", edition=build.workspace["package"]["edition"],
        features=json.dumps(build.features()),
        dependencies="\n".join(ours + build.libraries(text)),
    )
    output.mkdir(parents=True, exist_ok=True)
    (output / "Cargo.toml").write_text(manifest)
    (output / "interface.rs").write_text(text)
    (output / "rustfmt.toml").write_text("disable_all_formatting = true\n")
    shutil.copy(build.folder / "main.rs", output)
    print(f"{output}: {len(checks)} checks, {len(contradicted)} of them contradicted")


def check(build: Build, output: Path) -> None:
    """In a workspace, other packages turn features on. Here the package stands alone."""
    manifest = tomllib.loads((output / "Cargo.toml").read_text())
    dependencies = manifest["dependencies"].items()
    libraries = [library(name, it) for name, it in dependencies if "version" in it]
    for has_features in (False, True):
        build.prepare(manifest["features"]["all-features"], libraries, has_features)
        for name in ("main.rs", "interface.rs"):
            shutil.copy(output / name, build.folder)
        if errors := build.errors():
            sys.exit("".join(it["rendered"] for it in errors))


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--check", action="store_true")
    parser.add_argument("source_tree", type=Path)
    parser.add_argument("output_dir", type=Path)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        build = Build(arguments.source_tree.resolve(), Path(folder))
        (check if arguments.check else write)(build, arguments.output_dir.resolve())


if __name__ == "__main__":
    main()
