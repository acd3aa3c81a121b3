//! A client process that is started lazily, and restarted after it exits or hangs.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::time::Instant;

use crate::process::{Process, ReceiveError};
use crate::protocol::{Answer, Call, ClientError, Request};

/// A client is considered hung if it does not respond within this time.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);

/// A client that exits this many times in a row without responding violates the protocol.
const EXITS_MAX: u32 = 3;

/// A subprocess that executes operations one at a time. It runs in its own process group, which is
/// killed on drop.
#[derive(Debug)]
pub struct Client {
    command: String,
    log: Option<PathBuf>,
    timeout: Duration,
    /// The timeout for a process's first response, if it is longer.
    startup_timeout: Duration,
    /// `None` while no process is running. The next call then starts one.
    process: Option<Process>,
    /// The in-flight call and its deadline.
    pending: Option<(Call, Instant)>,
    calls: u64,
    /// Number of exits since the last response.
    consecutive_exits: u32,
    total_exits: u64,
    has_answered: bool,
}

impl Client {
    /// Creates a client that runs `command` with `sh -c`. Its standard error is appended to `log`.
    /// Each new process has `startup_timeout` for its first response, and at least
    /// [`ANSWER_TIMEOUT`].
    pub fn new(command: &str, log: Option<&Path>, startup_timeout: Duration) -> Self {
        Self {
            command: command.to_owned(),
            log: log.map(Path::to_owned),
            timeout: ANSWER_TIMEOUT,
            startup_timeout,
            process: None,
            pending: None,
            calls: 0,
            consecutive_exits: 0,
            total_exits: 0,
            has_answered: false,
        }
    }

    /// Whether the client has ever responded, with any result.
    pub fn has_answered(&self) -> bool {
        self.has_answered
    }

    /// How many times the client has exited on its own.
    pub fn exits(&self) -> u64 {
        self.total_exits
    }

    /// Sends a request once, and waits for the response.
    ///
    /// If the future is dropped, the request may still take effect. The next call first waits for
    /// the outstanding response, so a caller with a short timeout does not restart a slow client.
    pub async fn ask(&mut self, request: &Request) -> Result<Answer, ClientError> {
        if self.pending.is_some() {
            self.receive().await?;
        }
        self.calls += 1;
        let call = Call { id: self.calls, request: request.clone() };
        let (mut process, timeout) = match self.process.take() {
            Some(process) => (process, self.timeout),
            None => (self.start()?, self.first_timeout()),
        };
        process.send(call.line());
        self.process = Some(process);
        self.pending = Some((call, Instant::now() + timeout));
        self.receive().await
    }

    /// Kills the process if a cancelled request is still in flight, so that the next call does not
    /// wait for its response.
    pub fn abandon(&mut self) {
        if self.pending.take().is_some() {
            self.process = None;
        }
    }

    fn first_timeout(&self) -> Duration {
        self.timeout.max(self.startup_timeout)
    }

    fn start(&self) -> Result<Process, ClientError> {
        let to_error = |error| ClientError { error, hint: None };
        let open = |path: &PathBuf| {
            let opened = File::options().append(true).create(true).open(path);
            opened.map_err(|error| to_error(format!("cannot write {}: {error}", path.display())))
        };
        let log = self.log.as_ref().map(open).transpose()?;
        Process::start(&self.command, log)
            .map_err(|error| to_error(format!("cannot start the client: {error}")))
    }

    async fn receive(&mut self) -> Result<Answer, ClientError> {
        let (call, deadline) = self.pending.as_ref().expect("a call was sent");
        let process = self.process.as_mut().expect("a pending call has a process");
        let line = process.receive(call.response_bytes_max(), *deadline).await;
        let (call, _) = self.pending.take().expect("a call was sent");
        let result = match line.map(|line| call.parse(&line)) {
            Ok(Ok(response)) => {
                self.consecutive_exits = 0;
                self.has_answered = true;
                return Ok(response);
            }
            Ok(Err(error)) => Err(error),
            Err(ReceiveError::TooLong) => Err(call.too_long_error()),
            Err(ReceiveError::TimedOut) => self.on_timeout(),
            Err(ReceiveError::Exited(cause)) => self.on_exit(&cause),
        };
        self.process = None;
        result
    }

    /// Handles a response timeout. A client that has never responded may not be flushing its
    /// output, which is an error. One that has responded before is probably waiting for its node.
    fn on_timeout(&self) -> Result<Answer, ClientError> {
        if self.has_answered {
            return Ok(Answer::Unknown("the client did not respond in time".to_owned()));
        }
        let seconds = self.first_timeout().as_secs_f64();
        let hint = "flush standard output after each response, and give each call a timeout";
        Err(ClientError::new(format!("the client did not respond within {seconds} s"), hint))
    }

    fn on_exit(&mut self, cause: &str) -> Result<Answer, ClientError> {
        self.consecutive_exits = self.consecutive_exits.saturating_add(1);
        self.total_exits += 1;
        if self.consecutive_exits < EXITS_MAX {
            return Ok(Answer::Unknown(format!("the client exited: {cause}")));
        }
        let log = self.log.as_ref().map(|log| format!("; its log is {}", log.display()));
        let hint = format!(
            "the client must start even if its node is down; if a call fails, it must catch the \
             error and respond with `unknown`{}",
            log.unwrap_or_default()
        );
        Err(ClientError::new(format!("the client exited three times in a row: {cause}"), hint))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use tokio::time::{sleep, timeout};

    use super::*;
    use crate::Reply;
    use crate::process::LOG_BYTES_MAX;

    /// A client that runs `script` for each request. `ok VALUE` responds to a get.
    fn client(script: &str, log: Option<&Path>) -> Client {
        let ok = r#"ok() { echo "{\"id\":$id,\"result\":\"ok\",\"value\":\"$1\"}"; }"#;
        let loop_start = "while read -r line; do id=${line#*:}; id=${id%%,*}";
        Client::new(&format!("{ok}; {loop_start}; {script}; done"), log, Duration::ZERO)
    }

    async fn get(client: &mut Client) -> Result<Answer, ClientError> {
        client.ask(&Request::Get { key: "k".to_owned() }).await
    }

    async fn value(client: &mut Client) -> String {
        match get(client).await {
            Ok(Answer::Ok(Reply::Value(Some(value)))) => value,
            other => panic!("{other:?}"),
        }
    }

    async fn await_exit(pid: &str) {
        let stat = || std::fs::read_to_string(format!("/proc/{pid}/stat"));
        let deadline = Instant::now() + ANSWER_TIMEOUT;
        while stat().is_ok_and(|stat| !stat.contains(") Z ")) {
            assert!(Instant::now() < deadline, "process {pid} is still running");
            sleep(Duration::from_millis(5)).await;
        }
    }

    #[tokio::test]
    async fn third_exit_in_a_row_is_an_error_with_the_cause() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        let script = "[ $id = 3 ] && ok a && continue; printf 'trace\\nrefused\\n' >&2; exit 1";
        let mut client = client(script, Some(&log));
        let exited = Ok(Answer::Unknown("the client exited: refused".to_owned()));
        for id in 1..=5 {
            assert_eq!(get(&mut client).await == exited, id != 3, "request {id}");
        }
        let ClientError { error, hint } = get(&mut client).await.unwrap_err();
        assert_eq!(error, "the client exited three times in a row: refused");
        assert!(hint.unwrap().contains("catch the error and respond with `unknown`"));
        assert_eq!(std::fs::read_to_string(log).unwrap(), "trace\nrefused\n".repeat(5));
    }

    #[tokio::test]
    async fn exit_is_noticed_although_a_child_keeps_the_pipes() {
        let response = get(&mut Client::new("sleep 100 & exit 3", None, Duration::ZERO)).await;
        assert_eq!(response, Ok(Answer::Unknown("the client exited: exit status: 3".to_owned())));
    }

    #[tokio::test]
    async fn unresponsive_client_fails_even_if_futures_are_dropped() {
        let mut client = client(":", None);
        client.timeout = Duration::from_millis(100);
        let result = loop {
            if let Ok(result) = timeout(Duration::from_millis(10), get(&mut client)).await {
                break result;
            }
        };
        assert_eq!(result.unwrap_err().error, "the client did not respond within 0.1 s");
    }

    #[tokio::test]
    async fn each_new_process_may_start_slowly() {
        let mut client = client("[ $id = 2 ] && sleep 100; sleep 0.1; ok $id", None);
        client.timeout = Duration::from_millis(10);
        client.startup_timeout = ANSWER_TIMEOUT;
        assert_eq!(value(&mut client).await, "1");
        assert_matches!(get(&mut client).await, Ok(Answer::Unknown(_)));
        assert_eq!(value(&mut client).await, "3");
    }

    #[tokio::test]
    async fn client_that_hangs_later_is_replaced() {
        let mut client = client("[ $id = 2 ] && sleep 100; ok $$", None);
        let first = value(&mut client).await;
        client.timeout = Duration::from_millis(50);
        assert_matches!(get(&mut client).await, Ok(Answer::Unknown(_)));
        client.timeout = ANSWER_TIMEOUT;
        assert_ne!(value(&mut client).await, first);
        await_exit(&first).await;
    }

    #[tokio::test]
    async fn response_to_a_dropped_future_is_skipped() {
        let mut client = client("sleep 0.1; ok $id", None);
        tokio::select! {
            biased;
            response = get(&mut client) => panic!("{response:?}"),
            () = std::future::ready(()) => (),
        }
        assert_eq!(value(&mut client).await, "2");
    }

    #[tokio::test]
    async fn drop_kills_the_process_group() {
        let mut client = client("sleep 100 & ok $!", None);
        let child = value(&mut client).await;
        drop(client);
        await_exit(&child).await;
    }

    #[tokio::test]
    async fn only_a_list_may_be_very_long() {
        let script = r#"printf '{"id":%s,"result":"ok","values":["' $id
            head -c 17000000 /dev/zero | tr '\0' a; echo '"]}'"#;
        let mut client = client(script, None);
        let Ok(Answer::Ok(Reply::Values(values))) = client.ask(&Request::List).await else {
            panic!("the list was rejected");
        };
        assert_eq!(values[0].len(), 17_000_000);
        assert!(get(&mut client).await.unwrap_err().error.ends_with("is longer than 16 MiB"));
    }

    #[tokio::test]
    async fn full_log_does_not_block_the_client() {
        let log = tempfile::NamedTempFile::new().unwrap();
        log.as_file().set_len(LOG_BYTES_MAX - 1).unwrap();
        let mut client = client("head -c 1000000 /dev/zero >&2; ok a", Some(log.path()));
        assert_eq!(value(&mut client).await, "a");
        assert!(log.as_file().metadata().unwrap().len() < LOG_BYTES_MAX + 10_000);
    }
}
