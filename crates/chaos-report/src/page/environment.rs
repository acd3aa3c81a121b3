//! The Environment, Coverage and Files sections.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use chaos_files::fault::FaultKind;
use chaos_files::results::value_text;

use super::{close_section, open_section};
use crate::run::Run;
use crate::run::files::RawFile;
use crate::text::{Escaped, count, link, put};

/// Files that the page shows as text.
const SHOWN_FILES: [&str; 4] = ["scenario.yaml", "executed.yaml", "cluster.yaml", "system.yaml"];

pub(super) fn environment(out: &mut String, run: &Run) {
    let results = &run.results;
    open_section(out, "environment", "Environment");
    out.push_str("<dl class=\"environment\">\n");
    let build = match results.debug_build {
        _ if results.is_foreign() => "",
        true => "debug build (slow)",
        false => "optimised build",
    };
    let has_debug_client = results.clients().iter().any(|report| report.client_debug_build);
    let clients = if has_debug_client { "debug build (slow)" } else { "optimised build" };
    let server = Some(&results.program).filter(|path| results.system_file.as_ref() != Some(path));
    let mut lines: Vec<(String, String)> = vec![
        ("system".to_owned(), results.foreign_title().unwrap_or_default()),
        ("system file".to_owned(), results.system_file.clone().unwrap_or_default()),
        ("server".to_owned(), server.cloned().unwrap_or_default()),
        ("server build".to_owned(), build.to_owned()),
        ("client build".to_owned(), clients.to_owned()),
    ];
    let label = |name: &String| match name.as_str() {
        "load" => "load average at the end".to_owned(),
        other => other.replace('_', " "),
    };
    lines.extend(
        results.environment.iter().take(60).map(|(name, value)| (label(name), value_text(value))),
    );
    for (name, value) in lines.iter().filter(|(_, value)| !value.is_empty()) {
        put!(out, "<dt>{}</dt><dd>{}</dd>\n", Escaped(name), Escaped(value));
    }
    out.push_str("</dl>\n");

    // A third-party system does not read the cluster file.
    for name in
        SHOWN_FILES.into_iter().filter(|name| !results.is_foreign() || *name != "cluster.yaml")
    {
        let file = run.files.iter().find(|file| file.path == name);
        let Some(content) = file.and_then(|file| file.content.as_ref()) else { continue };
        // `executed.yaml` lists every fault and can be very long. It exists to reproduce the run,
        // so an excerpt is enough here.
        let head: String = String::from_utf8_lossy(content).chars().take(8_000).collect();
        put!(out, "<details><summary>{name}</summary><pre>{}</pre></details>\n", Escaped(head));
    }
    close_section(out);
}

pub(super) fn not_exercised(out: &mut String, run: &Run) {
    let coverage = &run.results.coverage;
    open_section(out, "coverage", "Coverage");
    if !coverage.kinds.is_empty() {
        out.push_str(
            "<div class=\"wide\"><table class=\"kinds\">\n\
             <thead><tr><th>Fault type</th><th>Confirmed</th><th>Skipped</th><th>Not \
             confirmed</th></tr></thead>\n\
             <tbody>\n",
        );
        for (kind, counts) in coverage.kinds.iter().take(60) {
            put!(
                out,
                "<tr><th scope=\"row\">{}</th><td class=\"number\">{}</td><td class=\"number\">{}</td><td class=\"number\">{}</td></tr>\n",
                Escaped(kind.title()),
                count(counts.installed),
                count(counts.skipped),
                count(counts.indeterminate)
            );
        }
        out.push_str("</tbody></table></div>\n");
    }

    out.push_str("<h3>Not exercised</h3>\n<ul class=\"gaps\">\n");
    let prefix = if run.results.is_foreign() { "" } else { "planned, but not exercised: " };
    for line in coverage.not_exercised.iter().take(100) {
        put!(out, "<li>{prefix}{}</li>\n", Escaped(line));
    }
    let seen = run.results.kinds();
    let absent = FaultKind::ALL
        .iter()
        .filter(|kind| !seen.contains(kind) && !coverage.kinds.contains_key(kind));
    let mut absent: Vec<String> = absent.map(|kind| kind.title()).collect();
    absent.sort();
    if !absent.is_empty() {
        put!(out, "<li>faults that this scenario does not contain: {}</li>\n", absent.join(", "));
    }
    out.push_str(
        "<li>several machines: all processes share one kernel, one clock and one disk</li>\n\
         <li>real hardware failures and OS crashes: data is only dropped by the simulated \
         disks</li>\n\
         <li>malicious nodes: the protocol does not protect against them</li>\n\
         </ul>\n",
    );
    close_section(out);
}

/// Links to all files, and embeds small ones until `budget` is exhausted.
pub(super) fn files(out: &mut String, files: &[RawFile], mut budget: usize) {
    open_section(out, "files", "Files");
    out.push_str(
        "<p class=\"lead\">The files are in the same directory as this page. Small ones are also \
         embedded in it.</p>\n\
         <div class=\"wide\"><table class=\"files\">\n\
         <thead><tr><th>File</th><th>Bytes</th><th>Embedded copy</th></tr></thead>\n\
         <tbody>\n",
    );
    for file in files {
        put!(
            out,
            "<tr><td><a href=\"{}\">{}</a></td><td class=\"number\">{}</td><td>",
            link(&file.path),
            Escaped(&file.path),
            count(file.bytes)
        );
        let encoded_size = |content: &[u8]| content.len().div_ceil(3) * 4 + 200;
        if let Some(content) = &file.content
            && encoded_size(content) <= budget
        {
            budget -= encoded_size(content);
            let name = file.path.rsplit('/').next().unwrap_or_default();
            put!(
                out,
                "<a download=\"{}\" href=\"data:application/octet-stream;base64,{}\">save</a>",
                Escaped(name),
                STANDARD.encode(content)
            );
        }
        out.push_str("</td></tr>\n");
    }
    out.push_str("</tbody></table></div>\n");
    close_section(out);
}
