//! The `auth` section: password and token settings.

use std::path::{Path, PathBuf};
use std::time::Duration;

use raft_console::units::Count;
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Source};

use super::{raw, settings};

/// Password and token settings.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AuthConfig {
    /// The file containing the root user's password.
    pub root_password_file: Option<PathBuf>,
    pub bcrypt_cost: u32,
    pub token_ttl: Duration,
    pub jwt: Option<JwtConfig>,
    /// Whether a client without a token is authenticated as the user in its certificate.
    pub trusts_certificates: bool,
}

/// The token signing key shared by all nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JwtConfig {
    pub method: String,
    pub private_key: Option<PathBuf>,
    pub public_key: Option<PathBuf>,
}

/// Validates the `auth` section. Relative paths are resolved against `base`.
pub(super) fn check(
    source: &Source,
    auth: raw::Auth,
    base: &Path,
) -> Result<AuthConfig, ConfigError> {
    let cost = settings::BCRYPT_COST.value(source, auth.bcrypt_cost.map(Count))?;
    let ttl = settings::TOKEN_TTL.value(source, auth.token_ttl)?;

    // Reject a key without a value: treating it as absent would leave authentication disabled.
    let location = [Key("auth"), Key("root_password_file")];
    let file = auth.root_password_file.filter(|path| !path.trim().is_empty());
    if file.is_none() && source.line(&location).is_some() {
        return Err(source.error(&location, "`root_password_file` has no value"));
    }

    let path = |path: Option<String>| path.map(|path| base.join(path));
    Ok(AuthConfig {
        root_password_file: path(file),
        bcrypt_cost: u32::try_from(cost.0).expect("the cost is within its limits"),
        token_ttl: ttl.0,
        jwt: auth.jwt.map(|raw::Jwt { method, private_key, public_key }| JwtConfig {
            method,
            private_key: path(private_key),
            public_key: path(public_key),
        }),
        trusts_certificates: auth.certificates.unwrap_or(settings::AUTH_CERTIFICATES),
    })
}
