//! Launcher settings, and their encoding as command-line arguments.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use crate::Disk;

/// The first argument of a launcher.
pub(crate) const LAUNCH: &str = "__launch";

/// Specifies which system calls a launcher intercepts. With no redirects and no disk, it does not
/// install a filter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Launcher {
    /// Maps each real port of the other nodes to its proxy address.
    pub redirects: BTreeMap<u16, SocketAddr>,
    /// The directory in which the launcher counts the connections that a proxy refused. See
    /// [`count_refusals`](crate::count_refusals).
    pub refusals: Option<PathBuf>,
    /// The directory in which the launcher counts the local connections that it did not redirect.
    /// See [`count_direct_connections`](crate::count_direct_connections).
    pub direct: Option<PathBuf>,
    /// The simulated disk.
    pub disk: Option<Disk>,
}

impl Launcher {
    /// The arguments that make `chaos-ctl` run `command` under this launcher.
    pub fn args(&self, command: &[OsString]) -> Vec<OsString> {
        let mut args = vec![OsString::from(LAUNCH)];
        for (port, proxy) in &self.redirects {
            args.extend(["--redirect".into(), format!("{port}={proxy}").into()]);
        }
        if let Some(dir) = &self.refusals {
            args.extend(["--refusals".into(), dir.into()]);
        }
        if let Some(dir) = &self.direct {
            args.extend(["--direct".into(), dir.into()]);
        }
        if let Some(Disk { data, dir, strict_names, .. }) = &self.disk {
            args.extend(["--disk".into(), data.into(), dir.into()]);
            if *strict_names {
                args.push("--strict-names".into());
            }
        }
        args.push("--".into());
        args.extend_from_slice(command);
        args
    }

    /// Whether the launcher intercepts any calls.
    pub(crate) fn needs_filter(&self) -> bool {
        !self.redirects.is_empty() || self.disk.is_some()
    }

    /// Parses the arguments after [`LAUNCH`] into the settings and the command.
    pub(crate) fn parse(mut args: impl Iterator<Item = OsString>) -> Option<(Self, Vec<OsString>)> {
        let mut launcher = Self::default();
        loop {
            match args.next()?.to_str()? {
                "--redirect" => {
                    let redirect = args.next()?;
                    let (port, proxy) = redirect.to_str()?.split_once('=')?;
                    launcher.redirects.insert(port.parse().ok()?, proxy.parse().ok()?);
                }
                "--refusals" => launcher.refusals = Some(args.next()?.into()),
                "--direct" => launcher.direct = Some(args.next()?.into()),
                "--disk" => {
                    let data = args.next()?.into();
                    let dir = args.next()?.into();
                    launcher.disk =
                        Some(Disk { data, dir, strict_names: false, keeps_new_files: false });
                }
                "--strict-names" => launcher.disk.as_mut()?.strict_names = true,
                "--" => break,
                _ => return None,
            }
        }
        let command: Vec<_> = args.collect();
        (!command.is_empty()).then_some((launcher, command))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStringExt as _;

    use super::*;

    #[test]
    fn arguments_keep_all_settings() {
        let data = OsString::from_vec(b"/not utf-8 \xff".to_vec()).into();
        let launcher = Launcher {
            refusals: Some("refusals".into()),
            direct: Some("direct".into()),
            redirects: [(1, "127.0.0.1:2".parse().unwrap()), (3, "[::1]:4".parse().unwrap())]
                .into(),
            disk: Some(Disk { data, dir: "--".into(), strict_names: true, keeps_new_files: false }),
        };
        let command = ["sh", "--", "--disk"].map(OsString::from).to_vec();
        let parsed = Launcher::parse(launcher.args(&command).into_iter().skip(1));
        assert_eq!(parsed, Some((launcher, command)));
    }

    #[test]
    fn incomplete_arguments_are_invalid() {
        for args in ["--", "sh", "--redirect 1 -- sh", "--strict-names -- sh", "--disk data"] {
            assert_eq!(Launcher::parse(args.split(' ').map(OsString::from)), None, "{args}");
        }
    }
}
