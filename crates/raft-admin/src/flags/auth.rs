//! Converts etcd's password and token flags to the `auth` section.

use std::time::Duration;

use raft_config::settings::{BCRYPT_COST, TOKEN_TTL};
use raft_console::exit::Failure;
use raft_console::units::{Count, HumanDuration, parse_duration};
use serde_yaml::Mapping;

use super::table::parse_int;
use super::tls::absolute;
use super::{Flags, invalid_value};

const TOKEN: &str = "auth-token";
const TTL: &str = "auth-token-ttl";
const COST: &str = "bcrypt-cost";

impl Flags {
    /// Returns the `auth` section, or an empty string if all settings are at their defaults.
    pub(super) fn auth_section(&self) -> Result<String, Failure> {
        let mut keys = self.token_keys()?;
        if let Some(cost) = self.bcrypt_cost() {
            keys.insert("bcrypt_cost".into(), cost.into());
        }
        if self.value("trusted-ca-file").is_some() && self.value("client-cert-auth").is_none() {
            keys.insert("certificates".into(), false.into());
        }
        if keys.is_empty() {
            return Ok(String::new());
        }
        let section = Mapping::from_iter([("auth".into(), keys.into())]);
        Ok(serde_yaml::to_string(&section).expect("all keys are strings"))
    }

    /// Warns about invalid numbers. Like etcd, the member falls back to the defaults.
    pub(super) fn warn_about_auth(&mut self) {
        if self.value(COST).is_some() && self.bcrypt_cost().is_none() {
            let reason =
                format!("the cost must be between {} and {}", BCRYPT_COST.min, BCRYPT_COST.max);
            self.warn(&format!("--{COST}"), &reason);
        }
        if self.value(TTL).is_some() && self.token_seconds().is_none() {
            let min = TOKEN_TTL.min.0.as_secs();
            let max = TOKEN_TTL.max.0.as_secs();
            let reason = format!("the TTL must be a number of seconds between {min} and {max}");
            self.warn(&format!("--{TTL}"), &reason);
        }
    }

    fn bcrypt_cost(&self) -> Option<u64> {
        let cost = u64::try_from(parse_int(self.value(COST)?)?).ok()?;
        BCRYPT_COST.allows(Count(cost)).then_some(cost)
    }

    fn token_seconds(&self) -> Option<u64> {
        let seconds = u64::try_from(parse_int(self.value(TTL)?)?).ok()?;
        TOKEN_TTL.allows(HumanDuration(Duration::from_secs(seconds))).then_some(seconds)
    }

    fn token_keys(&self) -> Result<Mapping, Failure> {
        let mut keys = Mapping::new();
        let mut options = self.value(TOKEN).unwrap_or("simple").split(',');
        match options.next().unwrap_or_default() {
            "jwt" => (),
            "simple" => {
                if let Some(seconds) = self.token_seconds() {
                    keys.insert("token_ttl".into(), format!("{seconds}s").into());
                }
                return Ok(keys);
            }
            // Do not echo the flag's value, which may contain a secret.
            _ => return Err(Failure::usage(format!("--{TOKEN}: the type must be simple or jwt"))),
        }
        let mut jwt = Mapping::new();
        for option in options {
            match option.split_once('=') {
                Some(("sign-method", method)) => jwt.insert("method".into(), method.into()),
                Some(("priv-key", path)) => {
                    jwt.insert("private_key".into(), absolute(TOKEN, path)?)
                }
                Some(("pub-key", path)) => jwt.insert("public_key".into(), absolute(TOKEN, path)?),
                Some(("ttl", time)) => {
                    let ttl = parse_duration(time).or(Err(invalid_value(
                        TOKEN,
                        time,
                        "a duration such as 10m",
                    )))?;
                    keys.insert("token_ttl".into(), HumanDuration(ttl).to_string().into())
                }
                _ => {
                    let options = "sign-method=, priv-key=FILE, pub-key=FILE and ttl=";
                    return Err(Failure::usage(format!("--{TOKEN}: valid options are {options}")));
                }
            };
        }
        if !jwt.contains_key("method") {
            return Err(Failure::usage(format!("--{TOKEN}: jwt requires sign-method=")));
        }
        keys.insert("jwt".into(), jwt.into());
        Ok(keys)
    }
}
