#!/usr/bin/env python3
"""Writes tests that use the public items of a release as an outside program would.

usage: public_items.py CHECKOUT

CHECKOUT is a checkout of the release. The script runs rustdoc there, and adds what the release promises to one file for
each library in this workspace: crates/CRATE/tests/it/generated/released.rs. The promises of earlier releases stay in
these files, which only have to compile. Run the script only for a new release.

A release promises what its rustdoc shows. Hidden items and internal crates are free, except for what a public crate
exports from them.

Covered: every path, fields and variants with their types, signatures, constants, implemented traits (of the automatic
ones Send, Sync and Unpin), and what an implementation of a trait must contain.
Not covered: behavior, values, the arguments of macros, the traits of returned futures and of `impl Trait`, blanket
implementations, and the members of types without a public path. A type that the test cannot name becomes `_`. If
that is impossible, the file has a line that starts with "// Not covered".
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# The format of rustdoc's JSON is unstable. This is the version of Rust 1.95.
FORMAT = 57

# Internal crates whose description did not say so in a release.
INTERNAL = {"chaos_client", "chaos_intercept"}

# The crates that test the libraries without tests of their own.
HOSTS = {"raft-sdk": "raft-client", "raft-bench": "raft-client", "raft-typed": "raft-client"}

# Modules behind a feature that is off when raft-api is tested alone.
FEATURES = {"raft_api::pb::etcd": "etcd", "raft_api::fold": "fold"}

# Rustdoc gives the place where a foreign item is defined, which is often private. The first pattern that matches
# gives the public path.
FOREIGN = [
    (r"(?:core|alloc|std)::(sync::atomic|sync::mpsc|os::fd)::(?:.*::)?(\w+)", r"std::\1::\2"),
    (r"(?:core|alloc|std)::(\w+)::(?:.*::)?(\w+)", r"std::\1::\2"),
    (r"tonic::service::interceptor::InterceptedService", "tonic::codegen::InterceptedService"),
    (r"tonic::(transport|codec|metadata|body|client|server|service)::(?:.*::)?(\w+)", r"tonic::\1::\2"),
    (r"tonic::codegen::(\w+)", r"tonic::codegen::\1"),
    (r"tokio::sync::(mpsc|oneshot|watch)::(?:.*::)?(\w+)", r"tokio::sync::\1::\2"),
    (r"(tokio|tokio_util)::(\w+)::(?:.*::)?(\w+)", r"\1::\2::\3"),
    (r"serde_core::de::DeserializeOwned", "serde::de::DeserializeOwned"),
    (r"serde_core::(?:.*::)?(\w+)", r"serde::\1"),
    (r"clap_builder::(?:.*::)?(\w+)", r"clap::\1"),
    (r"futures_core::stream::Stream", "futures_util::Stream"),
    (r"http_body::Body", "tonic::codegen::Body"),
    (r"tower_service::Service", "tonic::codegen::Service"),
    (r"http::uri::(?:.*::)?(\w+)", r"http::uri::\1"),
    (r"http::(?:request|response|uri)::(Request|Response|Uri)", r"tonic::codegen::http::\1"),
    (r"prost::encoding::(?:.*::)?(\w+)", r"prost::encoding::\1"),
    (r"nix::sys::signal::Signal", "nix::sys::signal::Signal"),
    (r"(anyhow|bytes|h2|http|prost|serde_json|tonic)::(?:.*::)?(\w+)", r"\1::\2"),
]

HEADER = """\
//! Uses the public items of all releases as an outside program would. It only has to compile.
//!
//! `scripts/public_items.py CHECKOUT` adds the items of a release. Nothing else changes this file. An
//! error here means that programs written for a release no longer compile.

#![cfg_attr(rustfmt, rustfmt::skip)]
#![allow(
    deprecated, elided_lifetimes_in_paths, let_underscore_drop, unused, unused_lifetimes,
    unused_qualifications, clippy::all, clippy::pedantic, clippy::let_underscore_must_use,
    clippy::rc_buffer, clippy::rc_mutex, clippy::rest_pat_in_fully_bound_structs,
    reason = "generated code that never runs"
)]

use std::mem::ManuallyDrop;

const fn any<T>() -> T { panic!() }
"""


class Unnameable(Exception):
    """The test has no name for a type or a trait."""


def kind(item: Json) -> str:
    return str(next(iter(item["inner"])))


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


def identifier(name: str) -> str:
    return f"r#{name}" if name in ("type", "match", "ref", "move", "loop", "in", "gen") else name


class Release:
    """The libraries of a release. An item is known by the path of its definition."""

    def __init__(self, docs: dict[str, Json], internal: set[str]) -> None:
        self.docs = docs
        self.items = {
            self.key(doc, item["id"]): (doc, item)
            for doc in docs.values()
            for item in doc["index"].values()
            if item["crate_id"] == 0 and str(item["id"]) in doc["paths"]
        }
        # For each crate, the public paths of each item, the shortest first.
        self.paths: dict[str, dict[tuple[str, str], list[str]]] = {}
        for name, doc in docs.items():
            if name in internal:
                continue
            found = self.paths[name] = {}
            for path, key in sorted(set(self.walk(doc, doc["index"][str(doc["root"])], name))):
                found.setdefault(key, []).append(path)
            for paths in found.values():
                paths.sort(key=lambda path: path.count("::"))

    @staticmethod
    def key(doc: Json, number: int) -> tuple[str, str]:
        entry = doc["paths"].get(str(number))
        return ("::".join(entry["path"]), entry["kind"]) if entry else (f"{doc['root']}/{number}", "unknown")

    def walk(self, doc: Json, module: Json, prefix: str) -> Iterator[tuple[str, tuple[str, str]]]:
        """Finds all paths below a module, or the variants of an enum. Follows re-exports into other crates."""
        inner = module["inner"][kind(module)]
        for number in inner.get("items", inner.get("variants")):
            item = doc["index"][str(number)]
            use = item["inner"].get("use")
            if kind(item) == "impl":
                continue
            key = self.key(doc, use["id"] if use else number)
            if use and use["is_glob"]:
                yield from self.walk(*self.items[key], prefix)
                continue
            path = f"{prefix}::{identifier((use or item)['name'])}"
            yield path, key
            if key[1] == "module" and key in self.items:
                yield from self.walk(*self.items[key], path)


class Printer:
    """Prints the types of rustdoc as Rust."""

    def __init__(self, release: Release, crate: str, imports: set[str]) -> None:
        self.release, self.crate, self.imports = release, crate, imports | {crate, "std"}
        self.doc = release.docs[crate]
        self.this = "Self"
        # While `generics` runs: the traits in bounds. Rustdoc leaves out their arguments in `T::Error`.
        self.bounded: dict[tuple[str, int], Json] = {}

    def item(self, number: int) -> Json:
        return dict(self.doc["index"][str(number)])

    def name(self, number: int) -> str:
        key = self.release.key(self.doc, number)
        for crate in (self.crate, key[0].split("::")[0], *self.release.paths):
            if crate in self.imports and key in self.release.paths.get(crate, {}):
                return self.release.paths[crate][key][0]
        for pattern, public in FOREIGN:
            if (match := re.fullmatch(pattern, key[0])) and match.expand(public).split("::")[0] in self.imports:
                return match.expand(public)
        raise Unnameable(key[0])

    def path(self, path: Json, holes: bool = False) -> str:
        name, args = self.name(path["id"]), path["args"] or {}
        if call := args.get("parenthesized"):
            return name + self.call(call["inputs"], call["output"])
        inside = args.get("angle_bracketed", {"args": [], "constraints": []})
        parts = [
            self.type(it["type"], holes) if "type" in it else it.get("lifetime") or it["const"]["expr"]
            for it in inside["args"]
        ]
        for it in inside["constraints"]:
            if equal := it["binding"].get("equality"):
                parts.append(f"{it['name']} = {self.type(equal['type'], holes)}")
            else:
                parts.append(f"{it['name']}: {self.bounds(it['binding']['constraint'])}")
        return name + angled(parts)

    def call(self, inputs: list[Json], output: Json | None) -> str:
        return f"({', '.join(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def poly(self, bound: Json) -> str:
        lifetimes = angled([it["name"] for it in bound["generic_params"]])
        maybe = "?" if bound.get("modifier") == "maybe" else ""
        return (lifetimes and f"for{lifetimes} ") + maybe + self.path(bound["trait"])

    def bounds(self, bounds: list[Json]) -> str:
        return " + ".join(it.get("outlives") or self.poly(it["trait_bound"]) for it in bounds if "use" not in it)

    def type(self, node: Json, holes: bool = False) -> str:
        """With `holes`, prints `_` for `impl Trait` and for types without a name."""
        try:
            return self.exact(node, holes)
        except Unnameable:
            if holes:
                return "_"
            raise

    def exact(self, node: Json, holes: bool) -> str:
        ((form, it),) = node.items()
        match form:
            case "resolved_path":
                return self.path(it, holes)
            case "generic":
                return self.this if it == "Self" else str(it)
            case "primitive" if it != "never":
                return str(it)
            case "tuple":
                return f"({', '.join(self.type(part, holes) for part in it)}{',' * (len(it) == 1)})"
            case "slice":
                return f"[{self.type(it, holes)}]"
            case "array" if it["len"].isdigit() or holes:
                return f"[{self.type(it['type'], holes)}; {it['len'] if it['len'].isdigit() else '_'}]"
            case "borrowed_ref":
                target = self.type(it["type"], holes)
                target = f"({target})" if target.startswith(("dyn ", "impl ")) else target
                return f"&{it['lifetime'] + ' ' if it['lifetime'] else ''}{'mut ' * it['is_mutable']}{target}"
            case "dyn_trait":
                return "dyn " + " + ".join(filter(None, [*map(self.poly, it["traits"]), it["lifetime"]]))
            case "impl_trait" if not holes:
                return f"impl {self.bounds(it)}"
            case "function_pointer" if not it["generic_params"]:
                return "fn" + self.call([part for _, part in it["sig"]["inputs"]], it["sig"]["output"])
            case "qualified_path":
                owner = self.type(it["self_type"])
                trait = it["trait"] if it["trait"]["path"] else self.bounded.get((owner, it["trait"]["id"]))
                if trait:
                    owner = f"<{owner} as {self.path(trait)}>"
                return f"{owner}::{it['name']}"
        raise Unnameable(form)

    def generics(self, *lists: Json, extra: str = "") -> tuple[str, str]:
        """The parameters and the `where` clause."""
        params, rules = [], []
        for param in (it for each in lists for it in each["params"]):
            ((form, it),) = param["kind"].items()
            if it.get("is_synthetic") or param["name"] == "'_":
                continue
            if form == "const":
                params.append(f"const {param['name']}: {self.type(it['type'])}")
                continue
            bounds = " + ".join(it["outlives"]) if form == "lifetime" else self.bounds(it["bounds"])
            params.append(param["name"] + (bounds and f": {bounds}"))
        for rule in (it for each in lists for it in each["where_predicates"]):
            if it := rule.get("bound_predicate"):
                lifetimes = angled([each["name"] for each in it["generic_params"]])
                rules.append(f"{lifetimes and f'for{lifetimes} '}{self.type(it['type'])}: {self.bounds(it['bounds'])}")
                for trait in (each["trait_bound"]["trait"] for each in it["bounds"] if "trait_bound" in each):
                    if trait["args"] and not trait["args"].get("angle_bracketed", {}).get("constraints"):
                        self.bounded[self.type(it["type"]), trait["id"]] = trait
            else:
                it = rule["lifetime_predicate"]
                rules.append(f"{it['lifetime']}: {' + '.join(it['outlives'])}")
        self.bounded.clear()
        params = sorted(params + [extra] * bool(extra), key=lambda it: not it.startswith("'"))
        return angled(params), f" where {', '.join(rules)}" if rules else ""


def arguments(generics: Json, lifetimes: bool = True) -> str:
    """The parameters of an item as its arguments."""
    params = [it for it in generics["params"] if not it["kind"].get("type", {}).get("is_synthetic")]
    return angled([it["name"] for it in params if lifetimes or "lifetime" not in it["kind"]])


class Writer(Printer):
    """Writes the test of one crate. Each check is a function that nothing calls."""

    def new_checks(self, known: str) -> list[str]:
        """The checks that the text of a file does not have yet."""
        lines: list[str] = []
        for key, paths in sorted(self.release.paths[self.crate].items(), key=lambda it: it[1]):
            checks = [f"use {path} as _;" for path in paths]
            if key in self.release.items:
                self.doc, item = self.release.items[key]
                home = key[0].split("::")[0]
                for check in self.checks(item, paths, home == self.crate or home not in self.release.paths):
                    try:
                        checks.append(check())
                    except Unnameable as error:
                        checks.append(f"// Not covered: a use of {paths[0]} that needs {error}.")
            for text in dict.fromkeys(it for it in checks if it not in known):
                needed = {feature for module, feature in FEATURES.items() if re.search(rf"\b{module}\b", text)}
                if self.crate == "raft_api" and not text.startswith("//"):
                    lines += [f'#[cfg(feature = "{feature}")]' for feature in sorted(needed)]
                lines.append(text if text.startswith(("use ", "//")) else f"const _: () = {{ {text} }};")
        return lines

    def checks(self, item: Json, paths: list[str], is_own: bool) -> Iterator[Callable[[], str]]:
        form, path = kind(item), paths[0]
        inner = item["inner"][form]
        if form == "function":
            yield from (partial(self.function, item, each, []) for each in paths)
        elif form in ("constant", "static"):
            yield from (partial(self.constant, item, each, []) for each in paths)
        elif form == "type_alias":
            yield from (partial(self.alias, inner, each) for each in paths)
        elif form == "trait" and is_own:
            yield partial(self.implementation, inner, path)
            yield from (partial(self.trait_method, inner, path, self.item(it)) for it in inner["items"])
            if inner["is_dyn_compatible"] and all(kind(self.item(it)) == "function" for it in inner["items"]):
                yield lambda: self.check([inner["generics"]], f"_: &dyn {path}{arguments(inner['generics'])}", "")
        elif form in ("struct", "enum"):
            # Each path must lead to the same type, and must allow its patterns and constructors.
            own = arguments(inner["generics"])
            first = self.release.paths.get(self.release.key(self.doc, item["id"])[0].split("::")[0], {})
            home = first.get(self.release.key(self.doc, item["id"]), paths)[0]
            home = home if home.split("::")[0] in self.imports else path
            for each in paths:
                self.this = each + own
                yield partial(self.structure if form == "struct" else self.enumeration, item, each)
                if each != home:
                    yield partial(self.check, [inner["generics"]], f"it: {self.this}", f"let _: {home}{own} = it;")
            if is_own:
                yield from self.members([self.item(it)["inner"]["impl"] for it in inner["impls"]], inner["generics"])

    def check(self, generics: list[Json], inputs: str, body: str, prefix: str = "", extra: str = "") -> str:
        params, rules = self.generics(*generics, extra=extra)
        return f"{prefix}fn check{params}({inputs}){rules} {{ {body} }}"

    def alias(self, alias: Json, path: str) -> str:
        body = f"let _: {self.type(alias['type'], True)} = it;"
        return self.check([alias["generics"]], f"it: {path}{arguments(alias['generics'])}", body)

    def constant(self, item: Json, path: str, outer: list[Json]) -> str:
        declared = self.type(item["inner"][kind(item)]["type"], True)
        return self.check(outer, "", f"let _: {declared} = {path};")

    def function(self, item: Json, path: str, outer: list[Json], extra: str = "") -> str:
        function = item["inner"]["function"]
        header, output = function["header"], function["sig"]["output"]
        inputs, values = [], []
        for place, (_, node) in enumerate(function["sig"]["inputs"]):
            if header["is_const"]:
                values.append(f"any::<{self.type(node, True)}>()")
            else:
                inputs.append(f"a{place}: {self.type(node)}")
                values.append(f"a{place}")
        explicit = arguments(function["generics"], lifetimes=False)
        call = f"{path}{explicit and '::' + explicit}({', '.join(values)}){'.await' * header['is_async']}"
        result = self.type(output, True) if output else "()"
        if header["is_unsafe"]:
            raise Unnameable("unsafe code")
        if header["is_const"]:
            call, result = f"ManuallyDrop::new({call})", f"ManuallyDrop<{result}>"
        prefix = "const " * header["is_const"] + "async " * header["is_async"]
        return self.check([*outer, function["generics"]], ", ".join(inputs), f"let _: {result} = {call};", prefix, extra)

    def fields(self, item: Json, path: str) -> tuple[str, str]:
        """A pattern for a struct or a variant, and statements that check its fields and build it if a program can."""
        shape = item["inner"][kind(item)]["kind"]
        is_open = "non_exhaustive" in item["attrs"]
        if isinstance(shape, str):
            return (f"{path} {{ .. }}", "") if is_open else (path, "")
        ((form, inner),) = shape.items()
        numbers = inner if form == "tuple" else inner["fields"]
        is_open = is_open or (None in inner if form == "tuple" else inner["has_stripped_fields"])
        fields = [self.item(it) for it in numbers if it is not None]
        named = [f"{identifier(it['name'])}: f{place}" for place, it in enumerate(fields)]
        types = [self.type(it["inner"]["struct_field"], True) for it in fields]
        body = "".join(f"let _: *const {it} = &raw const *f{place}; " for place, it in enumerate(types))
        if form == "tuple" and not is_open:
            return f"{path}({', '.join(f'f{place}' for place in range(len(fields)))})", body
        return f"{path} {{ {', '.join(named + ['..'] * is_open)} }}", body

    def structure(self, item: Json, path: str) -> str:
        pattern, body = self.fields(item, path)
        return self.check([item["inner"]["struct"]["generics"]], f"it: &{self.this}", f"let {pattern} = it; {body}".strip())

    def enumeration(self, item: Json, path: str) -> str:
        inner = item["inner"]["enum"]
        variants = [self.item(it) for it in inner["variants"]]
        arms = ["{} => {{ {}}}".format(*self.fields(it, f"{path}::{it['name']}")) for it in variants]
        arms += ["_ => {}"] * ("non_exhaustive" in item["attrs"] or inner["has_stripped_variants"])
        # Variants are paths too. A type alias in place of the enum does not let a program import them.
        imports = ", ".join(f"{it['name']} as _" for it in variants)
        body = f"use {path}::{{{imports}}}; match {'it' if variants else '*it'} {{\n"
        return self.check([inner["generics"]], f"it: &{self.this}", body + "".join(f"    {it}\n" for it in arms) + "}")

    def members(self, impls: list[Json], own: Json) -> Iterator[Callable[[], str]]:
        """The methods, constants and traits of a type."""
        plain: dict[str, list[str]] = {}
        for impl in impls:
            if impl["blanket_impl"] or impl["is_negative"]:
                continue
            name = self.release.key(self.doc, impl["trait"]["id"])[0].split("::")[-1] if impl["trait"] else ""
            if name in ("StructuralPartialEq", "TrivialClone", "Drop"):
                continue
            if impl["is_synthetic"] and name not in ("Send", "Sync", "Unpin"):
                continue
            if impl["is_synthetic"]:
                # Rustdoc leaves out the bounds of the type itself.
                impl["generics"] = own | {"where_predicates": own["where_predicates"] + impl["generics"]["where_predicates"]}
            if name:
                yield partial(self.implemented, impl, plain)
                continue
            self.this = self.type(impl["for"])
            for item in map(self.item, impl["items"]):
                write = self.function if kind(item) == "function" else self.constant
                yield partial(write, item, f"<{self.this}>::{identifier(item['name'])}", [impl["generics"]])
        for signature, traits in plain.items():
            yield partial(signature.replace, "TRAITS", " + ".join(sorted(traits)))

    def implemented(self, impl: Json, plain: dict[str, list[str]]) -> str:
        """Adds a trait to `plain`, by the function that checks it. A trait with arguments gets its own function."""
        self.this = self.type(impl["for"])
        bound = self.path(impl["trait"])
        items = [it for it in map(self.item, impl["items"]) if kind(it) == "assoc_type"]
        known = [(it["name"], self.type(it["inner"]["assoc_type"]["type"], True)) for it in items]
        if types := ", ".join(f"{name} = {it}" for name, it in known if not re.search(r"\b_\b|Self", it)):
            bound = f"{bound[:-1]}, {types}>" if bound.endswith(">") else f"{bound}<{types}>"
        bound = re.sub(r"&(?!')", "&'static ", bound).replace("'_", "'static")
        params, rules = self.generics(impl["generics"])
        signature = f"fn check{params}(it: {self.this}) -> impl TRAITS{rules} {{ it }}"
        if "<" in bound:
            return signature.replace("TRAITS", bound)
        plain.setdefault(signature, []).append(bound)
        return ""

    def trait_method(self, trait: Json, path: str, item: Json) -> str:
        if kind(item) != "function":
            return ""
        self.this, bound = "This", path + arguments(trait["generics"])
        return self.function(item, f"<This as {bound}>::{identifier(item['name'])}", [trait["generics"]], f"This: {bound}")

    def implementation(self, trait: Json, path: str) -> str:
        """Implements a trait with only its required items."""
        self.this, bound, lines = "Self", path + arguments(trait["generics"]), []
        for item in map(self.item, trait["items"]):
            name, inner = identifier(item["name"]), item["inner"][kind(item)]
            if kind(item) == "assoc_type":
                lines.append(f"type {name} = This::{name};")
            elif kind(item) == "assoc_const" and inner["value"] is None:
                lines.append(f"const {name}: {self.type(inner['type'])} = This::{name};")
            elif kind(item) == "function" and not inner["has_body"]:
                params, rules = self.generics(inner["generics"])
                sig, result, body = inner["sig"], "", "any()"
                inputs = ", ".join(f"{'self' if it == 'self' else '_'}: {self.type(node)}" for it, node in sig["inputs"])
                if sig["output"]:
                    result = f" -> {self.type(sig['output'])}"
                if "impl " in result:
                    values = ", ".join(f"any::<{self.type(node, True)}>()" for _, node in sig["inputs"])
                    body = f"This::{name}({re.sub(r'Self(?!::)', 'This', values)})"
                prefix = "async " * inner["header"]["is_async"]
                lines.append(f"{prefix}fn {name}{params}({inputs}){result}{rules} {{ {body} }}")
        params, rules = self.generics(trait["generics"], extra=f"This: {bound}")
        if trait["bounds"]:
            rules += f"{',' if rules else ' where'} Self: {self.bounds(trait['bounds'])}"
        body = "".join(f"    {line}\n" for line in lines)
        return f"struct Outside<T>(T); impl{params} {bound} for Outside<This>{rules} {{\n{body}}}"


def run(checkout: Path, *command: str) -> str:
    flags = {"RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": "-Z unstable-options --output-format json"}
    return subprocess.check_output(command, cwd=checkout, env=os.environ | flags, text=True)


def write_tests(metadata: Json, commit: str) -> None:
    libraries = {
        target["name"]: package
        for package in metadata["packages"]
        for target in package["targets"]
        if "lib" in target["kind"]
    }
    docs = {name: json.loads(Path(metadata["target_directory"], "doc", f"{name}.json").read_text()) for name in libraries}
    if any(doc["format_version"] != FORMAT for doc in docs.values()):
        sys.exit(f"this script reads only version {FORMAT} of rustdoc's JSON")
    internal = INTERNAL | {name for name, it in libraries.items() if it["description"].startswith("Internal")}
    release = Release(docs, internal)
    packages = {it["name"]: it for it in libraries.values()}
    for name in (name for name, paths in release.paths.items() if paths):
        host = packages[HOSTS.get(libraries[name]["name"], libraries[name]["name"])]
        imports = {(it["rename"] or it["name"]).replace("-", "_") for it in host["dependencies"] if it["kind"] != "build"}
        file = Path(__file__).resolve().parents[1] / "crates" / host["name"] / "tests/it/generated/released.rs"
        file.parent.mkdir(parents=True, exist_ok=True)
        known = file.read_text() if file.exists() else HEADER
        lines = Writer(release, name, imports - internal).new_checks(known)
        file.write_text(known + "".join(f"{line}\n" for line in lines and [f"\n// {name} of release {commit}", *lines]))
        print(f"{name}: {len(lines)} new lines")


def main() -> None:
    if len(sys.argv) != 2 or not Path(sys.argv[1], "Cargo.toml").is_file():
        print(__doc__, file=sys.stderr)
        sys.exit(2)
    checkout = Path(sys.argv[1])
    run(checkout, "cargo", "doc", "--workspace", "--lib", "--no-deps", "--locked")
    metadata = json.loads(run(checkout, "cargo", "metadata", "--no-deps", "--format-version=1"))
    write_tests(metadata, run(checkout, "git", "rev-parse", "--short=7", "HEAD").strip())


if __name__ == "__main__":
    main()
