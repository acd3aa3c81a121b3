//! A node's ports: a list of names, or a mapping from names to formulas.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// The formula of a port whose number chaos-ctl chooses.
const ANY: &str = "any";

/// A node's ports, in file order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ports {
    pub(crate) names: Vec<String>,
    /// The formula for each constrained port: a sum of products, such as `9000 + 10 * ID`.
    pub(crate) formulas: BTreeMap<String, String>,
}

impl Ports {
    /// Whether some port has the same number in every cluster.
    pub(crate) fn has_fixed(&self) -> bool {
        let is_derived = |formula: &String| {
            let mut factors = formula.split(['+', '-', '*']).map(str::trim);
            factors.any(|factor| self.names.iter().any(|name| name == factor))
        };
        !self.formulas.values().all(is_derived)
    }

    /// The port numbers of node `id`. `free` holds one number per port, which is used if the port
    /// has no formula. The error holds the port name and the problem.
    pub(crate) fn numbers(&self, id: u64, free: &[u16]) -> Result<Vec<u16>, (&str, String)> {
        let mut known = BTreeMap::from([("ID", id.cast_signed())]);
        let mut numbers = Vec::new();
        for (name, free) in self.names.iter().zip(free) {
            let number = match self.formulas.get(name) {
                Some(formula) => {
                    port(formula, &known).map_err(|message| (name.as_str(), message))?
                }
                None => *free,
            };
            known.insert(name, number.into());
            numbers.push(number);
        }
        Ok(numbers)
    }
}

fn port(formula: &str, known: &BTreeMap<&str, i64>) -> Result<u16, String> {
    let mut sum = 0_i64;
    for terms in formula.split('+') {
        for (index, term) in terms.split('-').enumerate() {
            let sign = if index == 0 { 1 } else { -1 };
            sum = sum.saturating_add(product(term, known)?.saturating_mul(sign));
        }
    }
    let port = u16::try_from(sum).ok().filter(|port| *port > 0);
    port.ok_or_else(|| {
        format!("`{formula}` is outside the port range 1 to 65535 for node {}", known["ID"])
    })
}

fn product(term: &str, known: &BTreeMap<&str, i64>) -> Result<i64, String> {
    term.split('*').map(str::trim).try_fold(1_i64, |product, factor| {
        if factor.is_empty() {
            return Err("missing number in the formula".to_owned());
        }
        let value = factor.parse().ok().or_else(|| known.get(factor).copied());
        let value =
            value.ok_or_else(|| format!("`{factor}` is not a number, ID or earlier port"))?;
        Ok(product.saturating_mul(value))
    })
}

// An untagged enum would lose the position and the cause of an error.
impl<'de> Deserialize<'de> for Ports {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(PortsVisitor)
    }
}

struct PortsVisitor;

impl<'de> Visitor<'de> for PortsVisitor {
    type Value = Ports;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            "a list such as [CLIENT, PEER], or a mapping such as {CLIENT: any, PEER: CLIENT + 1}",
        )
    }

    /// YAML reads a key without a value as an empty list.
    fn visit_unit<E>(self) -> Result<Ports, E> {
        Ok(Ports::default())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Ports, A::Error> {
        let mut ports = Ports::default();
        while let Some(name) = list.next_element()? {
            ports.names.push(name);
        }
        Ok(ports)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Ports, A::Error> {
        let mut ports = Ports::default();
        while let Some((name, formula)) = map.next_entry::<String, String>()? {
            ports.names.push(name.clone());
            if formula != ANY {
                ports.formulas.insert(name, formula);
            }
        }
        Ok(ports)
    }
}
