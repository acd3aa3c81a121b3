//! Every new public struct and enum in the workspace must be non-exhaustive. Making it so after a
//! release would break code that lists all fields or variants.
//!
//! The test follows the modules and re-exports that rustdoc shows. It sees the generated Protobuf
//! messages, but no types that other macros define.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use syn::{Attribute, Item, LitStr, Meta, UseTree, Visibility};

/// A name that a module defines or imports.
#[derive(Clone)]
struct Binding {
    name: String,
    /// Whether the name is public and not hidden.
    is_shown: bool,
    meaning: Meaning,
}

/// All paths start with the name of a crate.
#[derive(Clone)]
enum Meaning {
    Module { path: String },
    Type { path: String, can_grow: bool },
    Import { path: String },
}

/// The names in each workspace module. Modules are parsed lazily.
#[derive(Default)]
struct Modules(BTreeMap<String, Vec<Binding>>);

/// The public paths of each exhaustive type, keyed by its definition path.
type FixedTypes = BTreeMap<String, Vec<String>>;

impl Modules {
    /// Collects the exhaustive types of a module exported as `public_path`.
    fn collect(&mut self, module: &str, public_path: &str, found: &mut FixedTypes) {
        for name in self.names(module).into_iter().filter(|name| name.is_shown) {
            let public_path = format!("{public_path}::{}", name.name);
            match self.definition(name.meaning) {
                Some(Meaning::Module { path }) => self.collect(&path, &public_path, found),
                Some(Meaning::Type { path, can_grow: false }) => {
                    found.entry(path).or_default().push(public_path);
                }
                _ => (),
            }
        }
    }

    /// Resolves imports. Returns `None` for anything but workspace modules and types.
    fn definition(&mut self, meaning: Meaning) -> Option<Meaning> {
        let Meaning::Import { path } = meaning else { return Some(meaning) };
        let Some((parent, last)) = path.rsplit_once("::") else {
            return Some(Meaning::Module { path });
        };
        let parent = self.definition(Meaning::Import { path: parent.to_owned() })?;
        let Meaning::Module { path: parent } = parent else { return None };
        let name = self.names(&parent).into_iter().find(|name| name.name == last)?;
        self.definition(name.meaning)
    }

    fn names(&mut self, module: &str) -> Vec<Binding> {
        let file = file_of(module);
        if !self.0.contains_key(module) && file.exists() {
            self.add_items(module, &file, &parse(&file));
        }
        self.0.get(module).cloned().unwrap_or_default()
    }

    fn add_items(&mut self, module: &str, file: &Path, items: &[Item]) {
        for item in items {
            let names = self.names_of_item(module, file, item);
            self.0.entry(module.to_owned()).or_default().extend(names);
        }
    }

    fn names_of_item(&mut self, module: &str, file: &Path, item: &Item) -> Vec<Binding> {
        let new_type = |name: String, is_shown, can_grow| {
            let meaning = Meaning::Type { path: format!("{module}::{name}"), can_grow };
            vec![Binding { name, is_shown, meaning }]
        };
        match item {
            Item::Struct(item) => {
                let hides_field =
                    item.fields.iter().any(|field| !is_shown(&field.vis, &field.attrs));
                let can_grow = hides_field || is_non_exhaustive(&item.attrs);
                new_type(item.ident.to_string(), is_shown(&item.vis, &item.attrs), can_grow)
            }
            Item::Enum(item) => {
                let can_grow = is_non_exhaustive(&item.attrs);
                new_type(item.ident.to_string(), is_shown(&item.vis, &item.attrs), can_grow)
            }
            Item::Mod(item) => {
                let name = item.ident.to_string();
                let path = format!("{module}::{name}");
                if let Some((_, items)) = &item.content {
                    self.add_items(&path, file, items);
                } else {
                    assert!(file_of(&path).exists(), "the test cannot find the file of {path}");
                }
                let is_shown = is_shown(&item.vis, &item.attrs);
                vec![Binding { name, is_shown, meaning: Meaning::Module { path } }]
            }
            Item::Use(item) if matches!(item.vis, Visibility::Public(_)) => {
                let mut names = self.imports(module, None, &item.tree);
                for name in &mut names {
                    name.is_shown &= is_shown(&item.vis, &item.attrs);
                }
                names
            }
            Item::Macro(item) if item.mac.path.is_ident("include") => {
                let included: LitStr = item.mac.parse_body().unwrap();
                self.add_items(module, file, &parse(&file.with_file_name(included.value())));
                Vec::new()
            }
            _ => Vec::new(),
        }
    }

    /// The names that `use PREFIX::TREE` adds to a module.
    fn imports(&mut self, module: &str, prefix: Option<&str>, tree: &UseTree) -> Vec<Binding> {
        let path_to = |segment: &syn::Ident| join(module, prefix, &segment.to_string());
        let import =
            |name, path| vec![Binding { name, is_shown: true, meaning: Meaning::Import { path } }];
        match tree {
            UseTree::Path(tree) => self.imports(module, Some(&path_to(&tree.ident)), &tree.tree),
            UseTree::Name(tree) => {
                let path = path_to(&tree.ident);
                import(path.rsplit("::").next().unwrap().to_owned(), path)
            }
            UseTree::Rename(tree) => import(tree.rename.to_string(), path_to(&tree.ident)),
            UseTree::Glob(_) => self.names(prefix.unwrap()),
            UseTree::Group(group) => {
                group.items.iter().flat_map(|tree| self.imports(module, prefix, tree)).collect()
            }
        }
    }
}

/// Appends a segment to the path of a `use` in a module.
fn join(module: &str, prefix: Option<&str>, segment: &str) -> String {
    let base = prefix.unwrap_or(module);
    let child = format!("{base}::{segment}");
    match segment {
        "crate" => base.split("::").next().unwrap().to_owned(),
        "super" => base.rsplit_once("::").unwrap().0.to_owned(),
        "self" => base.to_owned(),
        _ if prefix.is_some() || file_of(&child).exists() => child,
        other_crate => other_crate.to_owned(),
    }
}

fn crates_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn file_of(module: &str) -> PathBuf {
    let (library, inner) = module.split_once("::").unwrap_or((module, "lib"));
    crates_dir().join(format!("{}/src/{}.rs", library.replace('_', "-"), inner.replace("::", "/")))
}

fn parse(file: &Path) -> Vec<Item> {
    syn::parse_file(&fs::read_to_string(file).unwrap()).unwrap().items
}

fn is_shown(visibility: &Visibility, attributes: &[Attribute]) -> bool {
    let is_hidden = attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) => list.path.is_ident("doc") && list.tokens.to_string() == "hidden",
        _ => false,
    });
    matches!(visibility, Visibility::Public(_)) && !is_hidden
}

fn is_non_exhaustive(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("non_exhaustive"))
}

#[test]
fn unreleased_public_types_can_grow() {
    let mut modules = Modules::default();
    let mut fixed = FixedTypes::new();
    let mut released = String::new();
    for entry in fs::read_dir(crates_dir()).unwrap().map(Result::unwrap) {
        let read = |name| fs::read_to_string(entry.path().join(name)).unwrap_or_default();
        released += &read("tests/it/generated/released.rs");
        if !read("Cargo.toml").contains("description = \"Internal") {
            let library = entry.file_name().to_string_lossy().replace('-', "_");
            modules.collect(&library, &library, &mut fixed);
        }
    }

    // The search must reach generated code, and re-exports from private modules.
    for known in ["raft_api::pb::PutRequest", "raft_core::config::Config"] {
        assert!(fixed.contains_key(known), "the search has missed {known}");
    }

    let is_released = |path: &String| released.contains(&format!("use {path} as _;"));
    fixed.retain(|_, public_paths| !public_paths.iter().any(is_released));
    assert!(
        fixed.is_empty(),
        "these types need #[non_exhaustive], or #[doc(hidden)] if users do not need them: {fixed:#?}"
    );
}
