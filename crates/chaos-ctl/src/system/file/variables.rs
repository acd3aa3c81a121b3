//! The variables available to a node's scripts.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::SystemFile;
use super::document::List;

/// The variables defined for every system.
pub(crate) const FIXED: [&str; 5] = ["ID", "DIR", "DATA", "HERE", "HOST"];

/// The directories and ports of a node.
#[derive(Clone, Debug)]
pub(crate) struct NodeLayout {
    /// The working directory.
    pub(crate) dir: PathBuf,
    /// The directory that a power loss affects.
    pub(crate) data: PathBuf,
    /// The ports, in the order of [`SystemFile::ports`].
    pub(crate) ports: Vec<u16>,
}

impl SystemFile {
    /// The names and values of the variables of node `id`, which must be among `layouts`. For a
    /// built-in system, `HERE` is the same as `DIR`.
    pub(crate) fn variables(
        &self,
        id: u64,
        layouts: &BTreeMap<u64, NodeLayout>,
    ) -> Vec<(String, String)> {
        let mut all = self.own_variables(id, &layouts[&id]);
        for (node, layout) in layouts {
            let ports = self.ports.names.iter().zip(&layout.ports);
            all.extend(ports.map(|(name, port)| (format!("{name}_{node}"), port.to_string())));
        }
        all.extend(self.settings.clone());
        let lists = self.lists.iter();
        all.extend(lists.map(|(name, list)| (name.clone(), self.list_value(list, id, layouts))));
        all
    }

    fn own_variables(&self, id: u64, layout: &NodeLayout) -> Vec<(String, String)> {
        assert_eq!(
            layout.ports.len(),
            self.ports.names.len(),
            "node {id} needs a number for each port"
        );
        let here = self.path.as_deref().and_then(Path::parent).unwrap_or(&layout.dir);
        let [dir, data, here] =
            [layout.dir.as_path(), &layout.data, here].map(|path| path.display().to_string());
        let values = [id.to_string(), dir, data, here, self.host.to_string()];
        let ports = self.ports.names.iter().cloned().zip(layout.ports.iter().map(u16::to_string));
        FIXED.map(str::to_owned).into_iter().zip(values).chain(ports).collect()
    }

    fn list_value(&self, list: &List, id: u64, layouts: &BTreeMap<u64, NodeLayout>) -> String {
        let text = list.all.as_ref().or(list.others.as_ref()).expect("the file was validated");
        let nodes = layouts.iter().filter(|(node, _)| list.all.is_some() || **node != id);
        let items = nodes.map(|(node, layout)| {
            let mut values = self.settings.clone();
            values.extend(self.own_variables(*node, layout));
            expand(text, |name| values.get(name).map(String::as_str))
                .expect("the file was validated")
        });
        items.collect::<Vec<_>>().join(&list.join)
    }
}

fn is_in_name(symbol: char) -> bool {
    symbol.is_ascii_alphanumeric() || symbol == '_'
}

/// Whether this is a valid shell variable name.
pub(crate) fn is_name(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit()) && name.chars().all(is_in_name)
}

/// Expands `$NAME`, `${NAME}` and `$$`. The error is the first undefined reference.
pub(crate) fn expand<'t, 'v>(
    text: &'t str,
    value_of: impl Fn(&str) -> Option<&'v str>,
) -> Result<String, &'t str> {
    let mut expanded = String::new();
    let mut rest = text;
    while let Some(dollar) = rest.find('$') {
        expanded.push_str(&rest[..dollar]);
        rest = &rest[dollar..];
        let (value, length) = if rest.starts_with("$$") {
            (Some("$"), 2)
        } else if rest.starts_with("${") {
            let end = rest.find('}').ok_or(rest)?;
            (value_of(&rest[2..end]), end + 1)
        } else {
            let end =
                rest[1..].find(|symbol| !is_in_name(symbol)).map_or(rest.len(), |end| end + 1);
            (value_of(&rest[1..end]), end)
        };
        expanded.push_str(value.ok_or(&rest[..length])?);
        rest = &rest[length..];
    }
    Ok(expanded + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_are_replaced_once() {
        let table = [
            ("n$ID=é${ID}x$ID", Ok("n7=é7x7")),
            ("$$ID $TEXT", Ok("$ID $ID")),
            ("$IDx", Err("$IDx")),
            ("${ID:-1}.", Err("${ID:-1}")),
            ("a${ID", Err("${ID")),
            ("$é", Err("$")),
            ("a$", Err("$")),
        ];
        let values = BTreeMap::from([("ID", "7"), ("TEXT", "$ID")]);
        for (text, expected) in table {
            assert_eq!(expand(text, |name| values.get(name).copied()), expected.map(str::to_owned));
        }
    }
}
