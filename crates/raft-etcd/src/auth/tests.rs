//! Passwords and tokens. The raft-server tests cover routes and multi-node clusters.

use std::process::Command;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use futures_util::future::join_all;
use raft_api::etcd::auth_client::AuthClient;
use raft_api::etcd::{
    AuthEnableRequest, AuthUserAddRequest, AuthUserChangePasswordRequest, AuthUserGrantRoleRequest,
    AuthenticateRequest, UserAddOptions,
};
use raft_config::JwtConfig;
use tokio::time::sleep;
use tonic::{Code, Status};

use super::*;
use crate::Settings;
use crate::caller::DEFAULT_TIMEOUT;
use crate::testing::Fixture;

impl Fixture {
    /// The root password is `pw`.
    pub(super) async fn with_root(change: impl FnOnce(&mut Settings)) -> Self {
        let fixture = Self::with(change);
        let mut client = AuthClient::new(fixture.routes.clone());
        fixture
            .add_user(AuthUserAddRequest {
                name: "root".into(),
                password: "pw".into(),
                ..Default::default()
            })
            .await
            .unwrap();
        let grant = AuthUserGrantRoleRequest { user: "root".into(), role: "root".into() };
        client.user_grant_role(fixture.request(grant)).await.unwrap();
        client.auth_enable(fixture.request(AuthEnableRequest {})).await.unwrap();
        fixture
    }

    async fn add_user(&self, request: AuthUserAddRequest) -> Result<(), Status> {
        AuthClient::new(self.routes.clone()).user_add(self.request(request)).await.map(drop)
    }

    pub(super) async fn log_in(&self, name: &str, password: &str) -> Result<String, Code> {
        let request = AuthenticateRequest { name: name.into(), password: password.into() };
        let response = AuthClient::new(self.routes.clone()).authenticate(request).await;
        response.map(|response| response.into_inner().token).map_err(|status| status.code())
    }

    pub(super) async fn accepts(&self, token: &str) -> bool {
        let token = token.parse().unwrap();
        let state = self.backend.verify(&token, Instant::now() + DEFAULT_TIMEOUT).await.unwrap();
        state.identity(&self.backend.auth()).is_some()
    }
}

#[tokio::test]
async fn only_the_current_password_logs_in() {
    let fixture = Fixture::with_root(|_| ()).await;
    let options = Some(UserAddOptions { no_password: true });
    let request = AuthUserAddRequest {
        name: "none".into(),
        password: "pw".into(),
        options,
        ..Default::default()
    };
    fixture.add_user(request).await.unwrap();
    let token = fixture.log_in("root", "pw").await.unwrap();
    assert!(fixture.accepts(&token).await && fixture.accepts(&format!("Bearer {token}")).await);
    for name in ["root", "none"] {
        let request = AuthUserChangePasswordRequest {
            name: name.into(),
            password: "new".into(),
            ..Default::default()
        };
        AuthClient::new(fixture.routes.clone())
            .user_change_password(fixture.request(request))
            .await
            .unwrap();
    }
    assert!(!fixture.accepts(&token).await);
    for (name, password) in
        [("root", "pw"), ("root", ""), ("none", ""), ("none", "new"), ("x", "new"), ("", "")]
    {
        assert_eq!(
            fixture.log_in(name, password).await,
            Err(Code::InvalidArgument),
            "{name}:{password}"
        );
    }
    fixture.log_in("root", "new").await.unwrap();
}

#[tokio::test]
async fn new_user_has_a_short_password_or_a_valid_hash() {
    let fixture = Fixture::with_root(|_| ()).await;
    let user = |password: &str, hashed_password| AuthUserAddRequest {
        name: "u".into(),
        password: password.into(),
        hashed_password,
        options: None,
    };
    let encode = |text: &str| base64::engine::general_purpose::STANDARD.encode(text);
    fixture.add_user(user(&"x".repeat(73), String::new())).await.unwrap_err();
    fixture.add_user(user("", encode("clear"))).await.unwrap_err();
    fixture.add_user(user("", encode(&bcrypt::hash("hashed", 4).unwrap()))).await.unwrap();
    assert_eq!(fixture.log_in("u", "").await, Err(Code::InvalidArgument));
    fixture.log_in("u", "hashed").await.unwrap();
}

#[tokio::test]
async fn changed_or_incomplete_token_is_invalid() {
    let fixture = Fixture::with_root(|_| ()).await;
    let other = Fixture::with_root(|_| ()).await;
    let token = fixture.log_in("root", "pw").await.unwrap();
    let [header, claims, signature] = token.split('.').collect::<Vec<_>>()[..] else {
        panic!("{token}")
    };
    let mut forged = vec![
        other.log_in("root", "pw").await.unwrap(),
        format!("{}.{claims}.", BASE64.encode(r#"{"alg":"none"}"#)),
        format!("{header}.{claims}"),
        "..".to_owned(),
    ];
    let changed =
        [r#"{"username":"root","revision":9,"exp":99999999999}"#, r#"{"username":"root"}"#, "[]"];
    forged.extend(changed.map(|claims| format!("{header}.{}.{signature}", BASE64.encode(claims))));
    for token in forged {
        assert!(!fixture.accepts(&token).await, "{token}");
    }
}

#[tokio::test]
async fn queue_full_of_wrong_passwords_does_not_stop_the_right_one() {
    let fixture = Fixture::with_root(|settings| {
        settings.bcrypt_cost = 6;
        settings.login_bytes_max = (128 * raft_rpc::CALL_BYTES).into();
    })
    .await;
    fixture.log_in("root", "pw").await.unwrap();
    let guesses = join_all((0..400).map(|_| fixture.log_in("root", "guess")));
    let (guesses, known) = tokio::join!(guesses, fixture.log_in("root", "pw"));
    known.unwrap();
    assert!(guesses.iter().all(Result::is_err) && guesses.contains(&Err(Code::ResourceExhausted)));
}

#[tokio::test]
async fn token_from_a_configured_key_is_valid_between_nbf_and_exp() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "a secret of more than thirty-two bytes").unwrap();
    let config = JwtConfig {
        method: "HS256".into(),
        private_key: Some(file.path().into()),
        public_key: None,
    };
    let key = Arc::new(SigningKey::new(Some(&config)).unwrap());
    let fixture = Fixture::with_root(|settings| settings.token_key = Arc::clone(&key)).await;
    let revision = fixture.backend.auth().revision();
    for (revision, times, is_valid) in [
        (revision, "", true),
        (revision, r#","exp":9999999999.5"#, true),
        (revision, r#","exp":1e300,"nbf":-1.5"#, true),
        (revision, r#","exp":1.5"#, false),
        (revision, r#","exp":null"#, false),
        (revision, r#","exp":"9999999999""#, false),
        (revision, r#","nbf":9999999999"#, false),
        (revision, r#","nbf":9999999998,"exp":9999999999"#, false),
        // This token comes from another cluster.
        (revision + 1, "", false),
    ] {
        let claims = format!(r#"{{"username":"root","revision":{revision}{times}}}"#);
        let signed = format!("{}.{}", BASE64.encode(r#"{"alg":"HS256"}"#), BASE64.encode(&claims));
        let token = format!("{signed}.{}", BASE64.encode(key.sign(signed.as_bytes()).unwrap()));
        assert_eq!(fixture.accepts(&token).await, is_valid, "{claims}");
    }
}

/// Runs `openssl` in a directory.
fn openssl(binary: &std::path::Path, dir: &std::path::Path, arguments: &str) {
    let output = Command::new(binary).current_dir(dir).args(arguments.split(' ')).output().unwrap();
    assert!(output.status.success(), "{arguments}: {output:?}");
}

#[tokio::test]
async fn nodes_with_the_configured_key_accept_each_other_s_tokens_until_they_expire() {
    let Some(binary) = test_support::installed("openssl") else { return };
    let dir = tempfile::tempdir().unwrap();
    let key = |method: &str, private: Option<&str>, public: Option<&str>| {
        let private_key = private.map(|name| dir.path().join(name));
        let public_key = public.map(|name| dir.path().join(name));
        SigningKey::new(Some(&JwtConfig { method: method.into(), private_key, public_key }))
            .map(Arc::new)
    };
    for (name, kind) in [
        ("rsa", "RSA"),
        ("p256", "EC -pkeyopt ec_paramgen_curve:P-256"),
        ("p384", "EC -pkeyopt ec_paramgen_curve:P-384"),
        ("ed", "ed25519"),
    ] {
        openssl(&binary, dir.path(), &format!("genpkey -out {name} -algorithm {kind}"));
        openssl(&binary, dir.path(), &format!("pkey -in {name} -pubout -out {name}.pub"));
    }

    for (method, name) in [
        ("RS256", "rsa"),
        ("PS512", "rsa"),
        ("ES256", "p256"),
        ("ES384", "p384"),
        ("EdDSA", "ed"),
        ("HS256", "ed"),
    ] {
        let signer = Fixture::with_root(|settings| {
            settings.token_key = key(method, Some(name), None).unwrap();
        })
        .await;
        let secret = method.starts_with('H').then_some(name);
        let public = format!("{name}.pub");
        let checker = Fixture::with_root(|settings| {
            settings.token_key = key(method, secret, Some(&public)).unwrap();
        })
        .await;
        assert!(checker.accepts(&signer.log_in("root", "pw").await.unwrap()).await, "{method}");
        assert_eq!(checker.log_in("root", "pw").await.is_ok(), secret.is_some(), "{method}");
    }

    for (method, private, public) in [
        ("ES256", "rsa", "rsa.pub"),
        ("ES256", "p256", "p384.pub"),
        ("none", "rsa", "rsa.pub"),
        ("RS256", "x", "rsa.pub"),
    ] {
        key(method, Some(private), Some(public)).unwrap_err();
    }

    let short = |settings: &mut Settings| {
        settings.token_key = key("HS256", Some("ed"), None).unwrap();
        settings.token_ttl = Duration::from_secs(1);
    };
    let fixture = Fixture::with_root(short).await;
    let token = fixture.log_in("root", "pw").await.unwrap();
    let started_at = Instant::now();
    while fixture.accepts(&token).await {
        assert!(
            started_at.elapsed() < Duration::from_mins(1),
            "using the token extended its expiry"
        );
        sleep(Duration::from_millis(50)).await;
    }
}
