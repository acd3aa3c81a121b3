//! The section `auth`: the settings for passwords and tokens.

use std::path::{Path, PathBuf};
use std::time::Duration;

use raft_console::units::{Count, HumanDuration};
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Source};

use super::raw;
use super::validate::within;

/// The settings for passwords and tokens. It is internal to the project.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthConfig {
    /// The file with the password of the user root.
    pub root_password_file: Option<PathBuf>,
    pub bcrypt_cost: u32,
    pub token_ttl: Duration,
    pub jwt: Option<JwtConfig>,
    /// Whether a client without a token is the user that its certificate names.
    pub trusts_certificates: bool,
}

/// The key for tokens that all nodes share. It is internal to the project.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JwtConfig {
    pub method: String,
    pub private_key: Option<PathBuf>,
    pub public_key: Option<PathBuf>,
}

/// The defaults are those of etcd.
impl Default for AuthConfig {
    fn default() -> Self {
        Self {
            root_password_file: None,
            bcrypt_cost: 10,
            token_ttl: Duration::from_mins(5),
            jwt: None,
            trusts_certificates: true,
        }
    }
}

/// Relative paths begin at `base`.
pub(super) fn check(
    source: &Source,
    auth: raw::Auth,
    base: &Path,
) -> Result<AuthConfig, ConfigError> {
    let (at, default) = (|key| [Key("auth"), Key(key)], AuthConfig::default());
    let cost = auth.bcrypt_cost.unwrap_or(default.bcrypt_cost.into());
    within(source, &at("bcrypt_cost"), Count(cost), [Count(4), Count(31)])?;
    let ttl = auth.token_ttl.unwrap_or(HumanDuration(default.token_ttl));
    let times = [Duration::from_secs(1), Duration::from_hours(24 * 36_500)].map(HumanDuration);
    within(source, &at("token_ttl"), ttl, times)?;
    // A key that has lost its value must not leave the cluster open.
    let file = auth.root_password_file.filter(|path| !path.trim().is_empty());
    if file.is_none() && source.line(&at("root_password_file")).is_some() {
        return Err(source.error(&at("root_password_file"), "`root_password_file` has no value"));
    }
    let path = |path: Option<String>| path.map(|path| base.join(path));
    Ok(AuthConfig {
        root_password_file: path(file),
        bcrypt_cost: u32::try_from(cost).expect("the cost is at most 31"),
        token_ttl: ttl.0,
        jwt: auth.jwt.map(|raw::Jwt { method, private_key, public_key }| JwtConfig {
            method,
            private_key: path(private_key),
            public_key: path(public_key),
        }),
        trusts_certificates: auth.certificates.unwrap_or(default.trusts_certificates),
    })
}
