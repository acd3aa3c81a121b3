//! Password authentication and token renewal.

use std::env::VarError;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError};

use raft_api::etcd::{AuthenticateRequest, AuthenticateResponse};
use raft_rpc::client::{Channel, SharedToken};
use tonic::Code;
use tonic::codegen::http::HeaderValue;
use tonic::codegen::http::uri::PathAndQuery;

use crate::status::fault_of;
use crate::{Fault, FaultCause, FaultKind};

const AUTHENTICATE: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.Auth/Authenticate");

/// The size limit for login messages.
const MESSAGE_BYTES_MAX: usize = 16 << 10;

/// A user and its password, for a cluster with authentication. See
/// [`Client::with_login`](crate::Client::with_login).
///
/// ```no_run
/// use raft_sdk::{Client, Login, Options};
///
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let client = Client::new(Options::new(["127.0.0.1:7101"])).with_login(Login::from_env()?);
/// client.kv().put("greeting", "hello").await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Login {
    user: String,
    password: Password,
    /// A likely problem with the password file.
    warning: Option<String>,
}

#[derive(Clone)]
enum Password {
    Text(String),
    File(PathBuf),
}

/// The reason why a user or a password cannot be used. It never contains the password.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct LoginError(String);

impl Login {
    /// A user with this password.
    pub fn new(user: impl Into<String>, password: impl Into<String>) -> Self {
        Self { user: user.into(), password: Password::Text(password.into()), warning: None }
    }

    /// A user whose password is the only line of a file. The client reads the file again for each
    /// login, unless it is a pipe.
    pub fn from_file(user: impl Into<String>, path: impl AsRef<Path>) -> Result<Self, LoginError> {
        let path = path.as_ref();
        let text = raft_console::password::read(path).map_err(LoginError)?;
        let warning = raft_console::password::warning(path, &text);
        let password =
            if path.is_file() { Password::File(path.to_owned()) } else { Password::Text(text) };
        Ok(Self { user: user.into(), password, warning })
    }

    /// Reads the user from `RAFT_USER`, or returns `None` if it is unset. The password comes from a
    /// `:password` suffix, `RAFT_PASSWORD`, or the file specified by `RAFT_PASSWORD_FILE`.
    pub fn from_env() -> Result<Option<Self>, LoginError> {
        Self::from_options(None, None)
    }
}

#[doc(hidden)]
impl Login {
    /// A likely problem with the password file.
    pub fn warning(&self) -> Option<&str> {
        self.warning.as_deref()
    }

    /// Like [`Login::from_env`], but command-line options take precedence.
    pub fn from_options(
        user: Option<&str>,
        file: Option<&Path>,
    ) -> Result<Option<Self>, LoginError> {
        let error = |text: &str| LoginError(text.to_owned());
        let user = match user {
            Some(user) => Some(user.to_owned()),
            None => env_var("RAFT_USER")?,
        };
        let Some(user) = user else {
            if file.is_some() {
                return Err(error("a password file needs a user"));
            }
            return Ok(None);
        };
        let (name, inline_password) = match user.split_once(':') {
            Some((name, password)) => (name, Some(password)),
            None => (&*user, None),
        };
        if name.is_empty() {
            return Err(error("the user name is empty"));
        }

        let env_password = env_var("RAFT_PASSWORD")?;
        let env_file = env_var("RAFT_PASSWORD_FILE")?;
        let login = if let Some(file) = file {
            Self::from_file(name, file)?
        } else if let Some(password) = inline_password {
            Self::new(name, password)
        } else if let Some(password) = env_password {
            Self::new(name, password)
        } else if let Some(file) = env_file {
            Self::from_file(name, file)?
        } else {
            // The message leaves out the name, which may be a misplaced password.
            return Err(error("the user has no password"));
        };
        Ok(Some(login))
    }
}

/// The value of an environment variable. An empty variable is treated as unset.
fn env_var(name: &str) -> Result<Option<String>, LoginError> {
    match std::env::var(name) {
        Ok(value) if !value.is_empty() => Ok(Some(value)),
        Ok(_) | Err(VarError::NotPresent) => Ok(None),
        Err(VarError::NotUnicode(_)) => Err(LoginError(format!("{name} is not valid UTF-8"))),
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("user", &self.user).finish_non_exhaustive()
    }
}

/// Obtains the token shared by all of a client's connections.
#[derive(Debug)]
pub struct Authenticator {
    login: Login,
    /// The token of the last login.
    pub token: SharedToken,
    /// The number of logins so far. A login at a cluster without authentication counts, too.
    logins: AtomicU64,
    /// Held while logging in.
    logging_in: tokio::sync::Mutex<()>,
}

impl Authenticator {
    /// Creates an authenticator without logging in.
    pub fn new(login: Login) -> Self {
        let logging_in = tokio::sync::Mutex::new(());
        Self { login, token: Arc::default(), logins: AtomicU64::new(0), logging_in }
    }

    /// The number of logins so far.
    pub fn logins(&self) -> u64 {
        self.logins.load(Ordering::Acquire)
    }

    /// Logs in, unless another task has done so since the login count was `seen`.
    pub async fn log_in(&self, channel: &Channel, seen: u64) -> Result<(), Fault> {
        let _guard = self.logging_in.lock().await;
        if self.logins() != seen {
            return Ok(());
        }
        let rejected = |detail: String| {
            Fault::new(FaultKind::Rejected, detail).with_cause(FaultCause::Credentials)
        };
        let password = match &self.login.password {
            Password::Text(text) => text.clone(),
            Password::File(path) => raft_console::password::read(path).map_err(rejected)?,
        };
        let request = AuthenticateRequest { name: self.login.user.clone(), password };
        let token = match channel.unary(AUTHENTICATE, &request, MESSAGE_BYTES_MAX).await {
            Ok(AuthenticateResponse { token, .. }) => token.parse().ok().map(sensitive),
            Err(status) => match status.code() {
                // The cluster has no authentication, or no key-value store.
                Code::FailedPrecondition | Code::Unimplemented => None,
                Code::ResourceExhausted => {
                    return Err(Fault::new(FaultKind::Overloaded, "too many logins"));
                }
                _ => return Err(fault_of(&status)),
            },
        };
        *self.token.lock().unwrap_or_else(PoisonError::into_inner) = token;
        self.logins.fetch_add(1, Ordering::Release);
        Ok(())
    }
}

/// Keeps a value out of all `Debug` output.
fn sensitive(mut token: HeaderValue) -> HeaderValue {
    token.set_sensitive(true);
    token
}
