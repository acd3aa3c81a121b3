//! The supervisor's control socket.

use std::io;
use std::os::fd::AsFd as _;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::time::{Instant, sleep, timeout};

use super::private_socket::{PrivateListener, SocketGuard, connect};
use super::{ControlCommand, ControlResponse};
use crate::exit::{Failure, ProgramExit};
use crate::process::procfs::Stat;
use crate::process::run_dir::RunDir;

/// The maximum length of a command.
const LINE_BYTES_MAX: u64 = 64 << 10;
/// The timeout for a client to send a command or read the response.
const CLIENT_IO_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of connections. Any others have to wait.
const CONNECTIONS_MAX: usize = 16;
/// How long a client waits for the response. The command may block until nodes have exited or the
/// cluster is ready.
const RESPONSE_TIMEOUT: Duration = Duration::from_mins(5);

/// How long a client waits while the supervisor process is stopped.
const STOPPED_TIMEOUT: Duration = Duration::from_secs(3);

/// Accepts commands on the socket.
#[derive(Debug)]
pub(crate) struct CommandSocket {
    listener: PrivateListener,
    _guard: SocketGuard,
    reading: FuturesUnordered<BoxFuture<'static, Option<(String, Connection)>>>,
}

type Connection = BufReader<UnixStream>;

/// A command, and the connection to respond on.
#[derive(Debug)]
pub(crate) struct PendingCommand {
    /// The command, or the reason why it is invalid.
    pub(crate) command: Result<ControlCommand, String>,
    connection: Connection,
}

impl PendingCommand {
    /// Whether the client has closed the connection. After a half-close, it is still waiting for
    /// the response.
    pub(crate) fn is_cancelled(&self) -> bool {
        // Ask the kernel, because tokio may not have polled a new connection yet.
        let mut socket = [PollFd::new(self.connection.get_ref().as_fd(), PollFlags::empty())];
        poll(&mut socket, PollTimeout::ZERO).is_ok()
            && socket[0].revents().is_some_and(|events| events.contains(PollFlags::POLLHUP))
    }
}

impl CommandSocket {
    /// Listens in a cluster's run directory, replacing any stale socket. The caller must hold the
    /// directory lock.
    pub(crate) fn listen(run_dir: &RunDir) -> io::Result<Self> {
        let (listener, guard) = PrivateListener::bind(&run_dir.socket())?;
        Ok(Self { listener, _guard: guard, reading: FuturesUnordered::new() })
    }

    /// Waits for the next command. This method is cancel safe.
    pub(crate) async fn next(&mut self) -> PendingCommand {
        loop {
            let has_capacity = self.reading.len() < CONNECTIONS_MAX;
            tokio::select! {
                accepted = self.listener.accept(), if has_capacity => match accepted {
                    Ok(stream) => self.read_from(BufReader::new(stream)),
                    Err(error) => {
                        tracing::warn!(%error, "could not accept a connection");
                        sleep(Duration::from_millis(100)).await;
                    }
                },
                Some(read) = self.reading.next(), if !self.reading.is_empty() => {
                    let Some((line, connection)) = read else { continue };
                    let command = serde_json::from_str(&line);
                    let command = command.map_err(|error| format!("invalid command: {error}"));
                    return PendingCommand { command, connection };
                }
            }
        }
    }

    fn read_from(&self, mut connection: Connection) {
        self.reading.push(Box::pin(async move {
            let mut line = String::new();
            let mut limited = (&mut connection).take(LINE_BYTES_MAX);
            let read = timeout(CLIENT_IO_TIMEOUT, limited.read_line(&mut line)).await;
            let is_complete = matches!(read, Ok(Ok(1..))) && line.ends_with('\n');
            is_complete.then_some((line, connection))
        }));
    }

    /// Sends the response, and then waits for the next command on the connection.
    pub(crate) async fn respond(&self, pending: PendingCommand, response: &ControlResponse) {
        let mut line = serde_json::to_string(response).expect("plain data serializes to JSON");
        line.push('\n');
        let mut connection = pending.connection;
        let sent = connection.get_mut().write_all(line.as_bytes());
        // A client that does not read its response is disconnected.
        if let Ok(Ok(())) = timeout(CLIENT_IO_TIMEOUT, sent).await {
            self.read_from(connection);
        }
    }
}

/// Sends a command to a cluster's supervisor, and waits for the response. If the supervisor process
/// is stopped, the command is cancelled by closing the connection, so it is not executed later.
pub(crate) async fn send_command(
    run_dir: &RunDir,
    cluster: &str,
    command: &ControlCommand,
) -> Result<ControlResponse, Failure> {
    let connected = connect(&run_dir.socket()).await;
    let stream = connected.map_err(|error| not_listening(run_dir, cluster, &error))?;
    let supervisor = stream.peer_cred().ok().and_then(|supervisor| supervisor.pid());
    let mut line = serde_json::to_string(command).map_err(anyhow::Error::from)?;
    line.push('\n');
    let exchange = async {
        let mut connection = BufReader::new(stream);
        connection.get_mut().write_all(line.as_bytes()).await?;
        let mut response = String::new();
        connection.read_line(&mut response).await.map(|_bytes| response)
    };
    let supervisor_error =
        |message: &str| Failure::new(ProgramExit::NotReady, format!("the supervisor {message}"));
    let result = tokio::select! { biased;
        result = timeout(RESPONSE_TIMEOUT, exchange) => result,
        pid = wait_until_stopped(supervisor) => {
            let message = format!("process {pid}, which runs cluster {cluster}, is stopped (SIGSTOP)");
            let hint = format!("resume it with `kill -CONT {pid}`, and retry the command");
            return Err(Failure::new(ProgramExit::NotReady, message).hint(hint));
        }
    };
    match result {
        Ok(Ok(response)) if response.ends_with('\n') => {
            let read = serde_json::from_str(&response);
            read.map_err(|_other| {
                supervisor_error("sent an invalid response: it may be a different version")
            })
        }
        Ok(_) => Err(supervisor_error("exited before responding")),
        Err(_elapsed) => Err(supervisor_error("is not responding")),
    }
}

/// Waits until a process has been stopped for some time, by a signal or a debugger. Returns its
/// PID.
async fn wait_until_stopped(pid: Option<i32>) -> i32 {
    let Some(pid) = pid else { return std::future::pending().await };
    let mut last_running = Instant::now();
    while last_running.elapsed() < STOPPED_TIMEOUT {
        sleep(Duration::from_millis(100)).await;
        if !Stat::of(pid).is_some_and(|stat| matches!(stat.state, 'T' | 't')) {
            last_running = Instant::now();
        }
    }
    pid
}

fn not_listening(run_dir: &RunDir, cluster: &str, error: &io::Error) -> Failure {
    match run_dir.supervisor() {
        Some(supervisor) => {
            let message = format!(
                "process {} is running cluster {cluster}, but does not accept commands",
                supervisor.pid
            );
            let hint = if error.kind() == io::ErrorKind::NotFound {
                "a scenario accepts commands only with --dashboard".to_owned()
            } else {
                format!("could not connect to {}: {error}", run_dir.socket().display())
            };
            Failure::new(ProgramExit::NotReady, message).hint(hint)
        }
        None => Failure::new(
            ProgramExit::NotReady,
            format!("chaos-ctl is not running cluster {cluster}"),
        )
        .hint("start it with `chaos-ctl up`, or choose another cluster with -f FILE"),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;
    use std::os::unix::net::{UnixDatagram, UnixListener as Blocking};
    use std::path::Path;

    use super::super::Scope;
    use super::*;

    const HEAL: ControlCommand = ControlCommand::Heal { what: Scope::All };

    fn in_runtime<T>(test: impl Future<Output = T>) -> T {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(test)
    }

    /// Exchanges a command and a response over a socket in `dir`.
    async fn exchange(dir: &Path) {
        let run_dir = RunDir::at(dir);
        let mut socket = CommandSocket::listen(&run_dir).unwrap();
        let mode = fs::metadata(run_dir.socket()).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        let done = ControlResponse::Done { lines: vec!["healed".to_owned()] };
        let serve = async {
            let pending = socket.next().await;
            assert_eq!(pending.command, Ok(HEAL));
            socket.respond(pending, &done).await;
        };
        let (response, ()) = tokio::join!(send_command(&run_dir, "test", &HEAL), serve);
        assert_eq!(response.unwrap(), done);
        drop(socket);
        assert!(!run_dir.socket().exists());
    }

    #[test]
    fn socket_with_a_long_path() {
        let dir = tempfile::tempdir().unwrap();
        let deep = dir.path().join("d".repeat(120));
        fs::create_dir(&deep).unwrap();
        in_runtime(exchange(dir.path()));
        in_runtime(exchange(&deep));
    }

    #[test]
    fn closed_connection_cancels_its_command() {
        let dir = tempfile::tempdir().unwrap();
        let run_dir = RunDir::at(dir.path());
        let heal = format!("{}\n", serde_json::to_string(&HEAL).unwrap());
        in_runtime(async {
            let mut socket = CommandSocket::listen(&run_dir).unwrap();
            for (hangs_up, cancelled) in [(true, true), (false, false)] {
                let mut client = UnixStream::connect(run_dir.socket()).await.unwrap();
                client.write_all(heal.as_bytes()).await.unwrap();
                // After a half-close, the client can still read the response.
                client.shutdown().await.unwrap();
                let client = (!hangs_up).then_some(client);
                let pending = socket.next().await;
                assert_eq!(pending.command, Ok(HEAL));
                assert_eq!(pending.is_cancelled(), cancelled);
                drop(client);
            }
        });
    }

    #[test]
    fn a_stale_socket_is_removed_and_nothing_else_is() {
        let dir = tempfile::tempdir().unwrap();
        let run_dir = RunDir::at(dir.path());
        // A listener could briefly be inherited by a process that another test is spawning.
        drop(UnixDatagram::bind(run_dir.socket()).unwrap());
        assert!(run_dir.socket().exists(), "a closed socket leaves its file behind");
        in_runtime(async {
            let failure = send_command(&run_dir, "test", &HEAL).await.unwrap_err();
            assert_eq!(failure.code, ProgramExit::NotReady);
            assert_eq!(failure.error, "chaos-ctl is not running cluster test");
            drop(CommandSocket::listen(&run_dir).unwrap());

            let other = Blocking::bind(run_dir.socket()).unwrap();
            let error = CommandSocket::listen(&run_dir).unwrap_err();
            assert!(error.to_string().ends_with("is in use"), "{error}");
            drop(other);
            fs::remove_file(run_dir.socket()).unwrap();
            fs::write(run_dir.socket(), "mine").unwrap();
            let error = CommandSocket::listen(&run_dir).unwrap_err();
            assert!(error.to_string().ends_with("is not a socket"), "{error}");
        });
        assert_eq!(fs::read_to_string(run_dir.socket()).unwrap(), "mine");
    }

    #[test]
    fn invalid_command_keeps_the_connection() {
        let dir = tempfile::tempdir().unwrap();
        let run_dir = RunDir::at(dir.path());
        in_runtime(async {
            let mut socket = CommandSocket::listen(&run_dir).unwrap();
            let stream = UnixStream::connect(run_dir.socket()).await.unwrap();
            let mut connection = BufReader::new(stream);
            connection.get_mut().write_all(b"{\"order\":\"dance\"}\n").await.unwrap();
            let pending = socket.next().await;
            let wrong = pending.command.clone().unwrap_err();
            assert!(wrong.starts_with("invalid command"), "{wrong}");
            let refused = ControlResponse::Refused { why: wrong, hint: None };
            socket.respond(pending, &refused).await;
            let mut line = String::new();
            connection.read_line(&mut line).await.unwrap();
            assert_eq!(serde_json::from_str::<ControlResponse>(&line).unwrap(), refused);
            let heal = serde_json::to_string(&HEAL).unwrap();
            connection.get_mut().write_all(format!("{heal}\n").as_bytes()).await.unwrap();
            assert_eq!(socket.next().await.command, Ok(HEAL));
        });
    }
}
