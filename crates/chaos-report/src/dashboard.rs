//! The dashboard. The browser draws the same timeline as the report, from Server-Sent Events.

use chaos_files::fault::FaultKind;

use crate::chart::palette;
use crate::page::STYLE;
use crate::page::replay::PLAYER;
use crate::text::{Escaped, put};

/// The components, followed by the main script.
const SCRIPTS: [&str; 7] = [
    include_str!("page/raft-picture.js"),
    include_str!("page/time-player.js"),
    include_str!("page/dashboard-connection.js"),
    include_str!("page/dashboard-election.js"),
    include_str!("page/dashboard-chart.js"),
    include_str!("page/dashboard-slow.js"),
    include_str!("page/dashboard.js"),
];
const DASHBOARD_STYLE: &str = include_str!("page/dashboard.css");

/// Content security policy: as strict as the report's, except that the page may connect to its
/// origin.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; \
    img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'";

/// The action, target and label of each cluster-wide button.
const CLUSTER_BUTTONS: [[&str; 3]; 6] = [
    ["kill", "leader", "kill the leader"],
    ["power_loss", "leader", "power off the leader"],
    ["pause", "leader", "pause the leader"],
    ["partition", "leader", "cut off the leader"],
    ["partition", "minority", "cut off a minority"],
    ["heal", "all", "heal all faults"],
];

/// The page content above the events. The script fills in the elements that have an ID.
const CONTENT: &str = r#"<main>
<p id="cost" class="none" role="status">No fault yet</p>
<ul class="tiles">
<li id="state"><b>The cluster is starting</b><span>cluster state</span></li>
<li><b id="rate">idle</b><span>requests per second</span></li>
<li><b id="p99">–</b><span>p99 latency</span></li>
<li><b id="errors">0 / 0</b><span>failed / unknown</span></li>
<li><b id="age">0 s</b><span>run time</span></li>
</ul>
<section id="actions" aria-label="Workload and faults"><p class="acts">
<button type="button" id="load" hidden></button>
<button type="button" class="lesson" data-lesson="leader" title="requires a leader and no active fault" hidden>▶ a leader is cut off</button>
<button type="button" class="lesson" data-lesson="vote" title="requires a leader and no active fault" hidden>▶ a vote is rejected</button>
<button type="button" id="write" hidden>write a key</button> "#;

/// The sections shown only in slow motion, apart from the diagram.
const SLOW_MOTION: &str = r#"<section id="entries" hidden><h2>Logs</h2><div id="logs"></div><table id="writes"><tbody></tbody></table></section>
<section id="terms" hidden><h2>What you see</h2>
<p class="hint">Each node is a real server process on this machine, and each message takes 0.8 s. The <b>leader</b> replicates new entries with <b>AppendEntries</b>,
and otherwise sends <b>heartbeats</b> (♥). A dashed link is cut, and a cross marks a message that it drops or holds back.</p>
<p class="hint">The <b>ring</b> is the election timer, which every message from the leader resets. When it expires, the node becomes a <b>candidate</b>.
It first asks who would vote for it (<b>PreVote</b>), and then requests real votes (<b>RequestVote</b>). A majority makes it the leader of a new <b>term</b>.
A log is <b>newer</b> if its last entry has a higher term, or the same term and a higher index.</p>
<p class="hint">Each box is an entry in a node's log, coloured by term. An entry is <b>committed</b>, and therefore final, once the leader knows that a majority stores it.
A box is <b>filled</b> once its node knows this, and <b>dashed</b> until then. Each new leader first appends a no-op entry. Committing it also commits all earlier entries.</p></section>
"#;

/// Returns a page that shows the current state of a cluster and has buttons to inject faults and to
/// heal them.
///
/// The page reads Server-Sent Events from `/events?token=…`. The data of each event is one JSON
/// object, whose fields determine its type:
///
/// * `{"mono_us":…,"status":{…}}` contains the text to display. `cluster` is the cluster state, and
///   `fault` describes the latest fault and its impact. Each has a `tone` (`good`, `degraded`,
///   `bad` or `neutral`) and a `text`. `nodes` has one row per node: its ID `node`, a `text`, and
///   the currently available actions `acts`. `acts` lists the available cluster-wide actions, such
///   as `kill leader`. `own_load` indicates whether the dashboard's workload is running; it is
///   `null` if the page cannot start one. `name` is the page's title.
///   In slow motion, `slow` holds the logs, timers and writes. `POST /write?token=…` then
///   writes a key, and `POST /lesson/leader?token=…` and `POST /lesson/vote?token=…` play a lesson;
/// * `{"mono_us":…,"message":{…},"words":…}` is a Raft message in slow motion, as in
///   `messages.jsonl`. `words` explains why a node rejected a vote request;
/// * `{"mono_us":…,"is_present":true}` ends the backlog from before the page was opened;
/// * `{}` is a heartbeat on an otherwise idle stream;
/// * `{"mono_us":…,"node":1,"state":"up","role":"leader","term":3,"commit":…,"applied":…}` is the
///   state of a node, as in `states.jsonl`;
/// * `{"mono_ns":…,"at_us":…,"kind":"kill","node":1,…}` is an event, as in `events.jsonl`. `at_us`
///   is the time since the start of the run, which the page shows. The page lists the field
///   `words`, a sentence. An event of kind `step` belongs to an election. `stopped` and `verdict`
///   end the run. An event of kind `verdict` has the fields `verdict` and `why`. After it, an event
///   of kind `report` may contain the report of the run in the field `html`;
/// * `{"mono_us":…,"length_us":…,"ok":…,"failed":…,"unknown":…,
///   "p50_us":…,"p99_us":…,"max_us":…}` counts the operations of the clients in an interval of
///   `length_us` that ended at `mono_us`. Percentiles may be `null`.
///   The page draws the workload only if it receives such objects.
///
/// A button sends `POST /do?token=…` with the JSON body `{"do":"kill","target":"n1"}`. The action
/// is `kill`, `power_loss`, `pause`, `resume`, `start`, `partition` or `heal`; the target is a
/// node, `leader`, `minority` or `all`. `POST /load/start?token=…` and `POST /load/stop?token=…`
/// control the dashboard's workload. If the server returns an error, the page shows the response
/// body.
///
/// The server must reject requests without the token, or with a host name other than `localhost`.
/// It must also send `Content-Security-Policy: frame-ancestors 'none'`, because browsers ignore
/// this directive in the page itself.
pub fn dashboard_page(token: &str) -> String {
    let mut out = String::with_capacity(1 << 15);
    put!(
        out,
        "<!DOCTYPE html>\n\
         <html lang=\"en\" data-token=\"{}\">\n\
         <head>\n\
         <meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
         <meta name=\"referrer\" content=\"no-referrer\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <title>Cluster dashboard</title>\n\
         <link rel=\"icon\" href=\"data:,\">\n\
         <style>\n\
         {STYLE}{DASHBOARD_STYLE}</style>\n\
         </head>\n\
         <body class=\"live\">\n\
         <svg class=\"defs\" width=\"0\" height=\"0\" aria-hidden=\"true\"><defs>",
        Escaped(token)
    );
    palette::patterns(&mut out, "c-", 1.0);
    out.push_str(
        "</defs></svg>\n<header class=\"harness\" id=\"strip\"><div class=\"inner\"><div class=\"badge\" id=\"sign\" \
         aria-hidden=\"true\">●</div><div class=\"words\"><h1><strong id=\"verdict\">CONNECTING</strong><strong id=\"past\">RECORDING</strong> <span id=\"name\"></span></h1>\
         <p class=\"why\"><span id=\"why\" role=\"status\">waiting for the first event</span> \
         <a id=\"report\" target=\"_blank\" hidden>Open the report</a></p></div></div></header>\n",
    );
    out.push_str(CONTENT);
    for [action, target, label] in CLUSTER_BUTTONS {
        let colour =
            if action == "heal" { String::new() } else { palette::fault(FaultKind::named(action)) };
        put!(
            out,
            "<button type=\"button\" {colour} data-do=\"{action}\" data-target=\"{target}\">{label}</button> "
        );
    }
    out.push_str(
        "<span class=\"hint\" id=\"lab\" hidden>Link and power faults need <code>up --lab</code>.</span></p>\n\
         <p class=\"hint\" id=\"said\" role=\"status\"></p></section>\n",
    );
    put!(
        out,
        "<section id=\"slow\" aria-label=\"Messages\" hidden><p id=\"lesson\" role=\"status\"></p>\n\
         <svg id=\"raft\" class=\"raft\" role=\"img\" aria-label=\"the nodes and their messages\"></svg>\n\
         <p class=\"player\" id=\"player\">{PLAYER}</p></section>\n{SLOW_MOTION}"
    );
    out.push_str(
        "<section id=\"members\" aria-label=\"Nodes\"><h2>Nodes</h2><table \
         id=\"nodes\"><tbody></tbody></table></section>\n\
         <section id=\"election\" hidden><h2>Latest election</h2><table class=\"events \
         steps\"><tbody></tbody></table></section>\n\
         <section id=\"history\" aria-label=\"Timeline\"><svg id=\"live\" class=\"chart\" \
         role=\"img\" aria-label=\"timeline of the last few minutes\"></svg>\n\
         <p class=\"hint\">L: leader, F: follower, C: candidate, N: learner, U: up, x: down, P: \
         paused, S: unresponsive. t2: term 2. Lag is dark if the node is missing the entries, and \
         light if it has not committed them. A node catches up by receiving these entries, or a \
         snapshot of the whole state.</p></section>\n\
         <section aria-label=\"Events\"><h2>Events</h2><table class=\"events\"><tbody \
         id=\"log\"></tbody></table></section>\n\
         <noscript><p class=\"missing\">This page needs JavaScript. The run report does \
         not.</p></noscript>\n\
         </main>\n\
         <script>\n",
    );
    out.extend(SCRIPTS);
    out.push_str("</script>\n</body>\n</html>\n");
    out
}
