//! The socket on which the supervisor accepts commands.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileTypeExt as _, PermissionsExt as _};
use std::os::unix::net::UnixStream as Probe;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use tokio::io::{
    AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader, Interest, Ready,
};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::{Instant, sleep, timeout};

use super::{Answer, ControlCommand};
use crate::exit::{Failure, ProgramExit};
use crate::process::procfs::Stat;
use crate::process::run_dir::RunDir;

/// The maximum length of a command.
const LINE_BYTES_MAX: u64 = 64 << 10;
/// How long a client may take to send a command, and to read the answer.
const CLIENT_IO_MAX: Duration = Duration::from_secs(10);
/// The maximum number of connections. More connections have to wait.
const CONNECTIONS_MAX: usize = 16;
/// How long a client waits for the answer. The command may have to wait until nodes have exited or
/// the cluster is ready.
const ANSWER_MAX: Duration = Duration::from_mins(5);

/// How long a client waits while the process of the supervisor is stopped.
const STOPPED_MAX: Duration = Duration::from_secs(3);

/// Accepts commands on the socket.
#[derive(Debug)]
pub(crate) struct CommandSocket {
    listener: UnixListener,
    path: PathBuf,
    reading: FuturesUnordered<BoxFuture<'static, Option<(String, Connection)>>>,
}

type Connection = BufReader<UnixStream>;

/// A command, with the connection that waits for the answer.
#[derive(Debug)]
pub(crate) struct PendingCommand {
    /// The command, or the reason why it is invalid.
    pub(crate) command: Result<ControlCommand, String>,
    connection: Connection,
}

impl PendingCommand {
    /// Whether the client has closed the connection. A client that has closed only its sending half
    /// still waits for its answer.
    pub(crate) fn is_given_up(&self) -> bool {
        let ready = self.connection.get_ref().ready(Interest::WRITABLE).now_or_never();
        ready.is_some_and(|ready| ready.is_ok_and(Ready::is_write_closed))
    }
}

impl CommandSocket {
    /// Listens in the run directory of a cluster. The caller must hold the lock of the directory. A
    /// socket that an earlier supervisor left is removed.
    pub(crate) fn listen(run_dir: &RunDir) -> io::Result<Self> {
        let path = run_dir.socket();
        let listener = listen_privately(&path)?;
        Ok(Self { listener, path, reading: FuturesUnordered::new() })
    }

    /// Waits for the next command. The future may be dropped and called again.
    pub(crate) async fn next(&mut self) -> PendingCommand {
        loop {
            let room = self.reading.len() < CONNECTIONS_MAX;
            tokio::select! {
                accepted = self.listener.accept(), if room => match accepted {
                    Ok((stream, _)) => self.read_from(BufReader::new(stream)),
                    Err(error) => {
                        tracing::warn!(%error, "could not take a connection");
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
            let read = timeout(CLIENT_IO_MAX, limited.read_line(&mut line)).await;
            let whole = matches!(read, Ok(Ok(1..))) && line.ends_with('\n');
            whole.then_some((line, connection))
        }));
    }

    /// Sends the answer, and then waits for the next command on the connection.
    pub(crate) async fn answer(&self, asked: PendingCommand, answer: &Answer) {
        let mut line = serde_json::to_string(answer).expect("plain data becomes JSON");
        line.push('\n');
        let mut connection = asked.connection;
        let sent = connection.get_mut().write_all(line.as_bytes());
        // A client that does not read its answer is disconnected.
        if let Ok(Ok(())) = timeout(CLIENT_IO_MAX, sent).await {
            self.read_from(connection);
        }
    }
}

impl Drop for CommandSocket {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::debug!(%error, "could not remove the socket");
        }
    }
}

/// Listens on a socket that only the owner can open. A socket that no process uses any more is
/// replaced.
pub(crate) fn listen_privately(path: &Path) -> io::Result<UnixListener> {
    remove_stale(path)?;
    // Set the mode first, and then rename the socket. So no other user can connect, not even for a
    // moment.
    let fresh = path.with_extension("new");
    remove_stale(&fresh)?;
    let listener = at_short_path(&fresh, |path| UnixListener::bind(path))?;
    fs::set_permissions(&fresh, Permissions::from_mode(0o600))?;
    fs::rename(&fresh, path)?;
    Ok(listener)
}

/// Removes a socket on which no process listens. Any other file is an error.
fn remove_stale(path: &Path) -> io::Result<()> {
    let found = match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        found => found?,
    };
    let other = |what: &str| {
        let text = format!("{} {what}", path.display());
        io::Error::new(io::ErrorKind::AlreadyExists, text)
    };
    if !found.file_type().is_socket() {
        return Err(other("exists and is not a socket"));
    }
    if at_short_path(path, |path| Probe::connect(path)).is_ok() {
        return Err(other("is in use"));
    }
    fs::remove_file(path)
}

/// Calls `act` with a path to the socket that is short enough for the kernel: about 100 bytes. A
/// longer path is replaced by a path through the open directory.
fn at_short_path<T>(path: &Path, act: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    const PATH_BYTES_MAX: usize = 100;
    if path.as_os_str().len() <= PATH_BYTES_MAX {
        return act(path);
    }
    let Some(dir) = path.parent() else { return act(path) };
    let Some(name) = path.file_name() else { return act(path) };
    let dir = File::open(dir)?;
    act(&Path::new("/proc/self/fd").join(dir.as_raw_fd().to_string()).join(name))
}

/// Sends a command to the supervisor of a cluster, and waits for the answer. If the process of the
/// supervisor is stopped, the command is given up: the connection closes, and the supervisor does not
/// execute the command later.
pub(crate) async fn ask(
    run_dir: &RunDir,
    cluster: &str,
    command: &ControlCommand,
) -> Result<Answer, Failure> {
    let connected = at_short_path(&run_dir.socket(), |path| Probe::connect(path));
    let stream = connected.map_err(|_nobody| not_listening(run_dir, cluster))?;
    let stream = stream.set_nonblocking(true).and_then(|()| UnixStream::from_std(stream));
    let stream = stream.map_err(anyhow::Error::from)?;
    let supervisor = stream.peer_cred().ok().and_then(|supervisor| supervisor.pid());
    let mut line = serde_json::to_string(command).map_err(anyhow::Error::from)?;
    line.push('\n');
    let exchange = async {
        let mut connection = BufReader::new(stream);
        connection.get_mut().write_all(line.as_bytes()).await?;
        let mut answer = String::new();
        connection.read_line(&mut answer).await.map(|_bytes| answer)
    };
    let gone = |what: &str| Failure::new(ProgramExit::NotReady, format!("the supervisor {what}"));
    let answered = tokio::select! { biased;
        answered = timeout(ANSWER_MAX, exchange) => answered,
        pid = wait_until_stopped(supervisor) => {
            let what = format!("process {pid}, which runs cluster {cluster}, is stopped (SIGSTOP)");
            let hint = format!("continue it with `kill -CONT {pid}`, and repeat the command");
            return Err(Failure::new(ProgramExit::NotReady, what).hint(hint));
        }
    };
    match answered {
        Ok(Ok(answer)) if answer.ends_with('\n') => {
            let read = serde_json::from_str(&answer);
            read.map_err(|_other| gone("sent an invalid answer: it may have another version"))
        }
        Ok(_) => Err(gone("exited before it answered")),
        Err(_elapsed) => Err(gone("does not answer")),
    }
}

/// Waits until a process has been stopped for some time, by a signal or a debugger. Returns its pid.
async fn wait_until_stopped(pid: Option<i32>) -> i32 {
    let Some(pid) = pid else { return std::future::pending().await };
    let mut last_running = Instant::now();
    while last_running.elapsed() < STOPPED_MAX {
        sleep(Duration::from_millis(100)).await;
        if !Stat::of(pid).is_some_and(|stat| matches!(stat.state, 'T' | 't')) {
            last_running = Instant::now();
        }
    }
    pid
}

fn not_listening(run_dir: &RunDir, cluster: &str) -> Failure {
    let supervisor = run_dir
        .state()
        .map(|state| state.supervisor)
        .filter(crate::process::procfs::ProcessIdentity::is_alive);
    match supervisor {
        Some(supervisor) => Failure::new(
            ProgramExit::NotReady,
            format!("process {} runs cluster {cluster}, but takes no commands", supervisor.pid),
        )
        .hint("only clusters of `chaos-ctl up` take commands"),
        None => {
            Failure::new(ProgramExit::NotReady, format!("chaos-ctl does not run cluster {cluster}"))
                .hint("start it with `chaos-ctl up`, or choose another cluster with -f FILE")
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixListener as Blocking;

    use super::super::Scope;
    use super::*;

    const HEAL: ControlCommand = ControlCommand::Heal { what: Scope::All };

    fn in_runtime<T>(test: impl Future<Output = T>) -> T {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(test)
    }

    /// Sends a command and an answer through a socket in this directory.
    async fn exchange(dir: &Path) {
        let run_dir = RunDir::at(dir);
        let mut socket = CommandSocket::listen(&run_dir).unwrap();
        let mode = fs::metadata(run_dir.socket()).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        let done = Answer::Done { lines: vec!["healed".to_owned()] };
        let serve = async {
            let asked = socket.next().await;
            assert_eq!(asked.command, Ok(HEAL));
            socket.answer(asked, &done).await;
        };
        let (answer, ()) = tokio::join!(ask(&run_dir, "test", &HEAL), serve);
        assert_eq!(answer.unwrap(), done);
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
            for (hangs_up, given_up) in [(true, true), (false, false)] {
                let mut client = UnixStream::connect(run_dir.socket()).await.unwrap();
                client.write_all(heal.as_bytes()).await.unwrap();
                // The client sends nothing more, and can still read the answer.
                client.shutdown().await.unwrap();
                let client = (!hangs_up).then_some(client);
                let asked = socket.next().await;
                assert_eq!(asked.command, Ok(HEAL));
                assert_eq!(asked.is_given_up(), given_up);
                drop(client);
            }
        });
    }

    #[test]
    fn a_stale_socket_is_removed_and_nothing_else_is() {
        let dir = tempfile::tempdir().unwrap();
        let run_dir = RunDir::at(dir.path());
        drop(Blocking::bind(run_dir.socket()).unwrap());
        assert!(run_dir.socket().exists(), "a closed socket leaves its name behind");
        in_runtime(async {
            let failure = ask(&run_dir, "test", &HEAL).await.unwrap_err();
            assert_eq!(failure.code, ProgramExit::NotReady);
            assert_eq!(failure.error, "chaos-ctl does not run cluster test");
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
            let asked = socket.next().await;
            let wrong = asked.command.clone().unwrap_err();
            assert!(wrong.starts_with("invalid command"), "{wrong}");
            let refused = Answer::Refused { why: wrong, hint: None };
            socket.answer(asked, &refused).await;
            let mut line = String::new();
            connection.read_line(&mut line).await.unwrap();
            assert_eq!(serde_json::from_str::<Answer>(&line).unwrap(), refused);
            let heal = serde_json::to_string(&HEAL).unwrap();
            connection.get_mut().write_all(format!("{heal}\n").as_bytes()).await.unwrap();
            assert_eq!(socket.next().await.command, Ok(HEAL));
        });
    }
}
