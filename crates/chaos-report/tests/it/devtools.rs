//! Drives pages in headless Chromium, through its debugging pipe. The tests of `chaos-ctl` share
//! this file.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, sync_channel};

use serde_json::{Value, json};
use test_support::{KillOnDrop, TIME_LIMIT, chromium_flags, wait_for};

/// A running browser.
pub(crate) struct Browser {
    /// The other processes of the browser exit with this one.
    child: KillOnDrop,
    messages: Receiver<Value>,
    number: u64,
    /// The errors and messages in the consoles of all pages.
    pub(crate) console: Vec<Value>,
}

/// A page in its own tab.
pub(crate) struct Tab(String);

impl Browser {
    pub(crate) fn start(binary: &Path, profile: &Path) -> Self {
        // The browser reads its commands from descriptor 3, and writes the responses to
        // descriptor 4.
        let mut command = Command::new("sh");
        command.args(["-c", "exec \"$@\" 3<&0 4>&1 </dev/null >&2", "sh"]).arg(binary);
        command.args(chromium_flags(profile)).arg("--remote-debugging-pipe");
        command.arg("--disable-smooth-scrolling");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn().unwrap();
        let responses = BufReader::new(child.stdout.take().unwrap());
        let (sender, messages) = sync_channel(1024);
        std::thread::spawn(move || {
            for message in responses.split(0).map_while(Result::ok) {
                let message = serde_json::from_slice(&message).unwrap();
                if sender.send(message).is_err() {
                    return;
                }
            }
        });
        Self { child: KillOnDrop(child), messages, number: 0, console: Vec::new() }
    }

    /// Sends a command and waits for its result.
    fn command(&mut self, tab: Option<&Tab>, method: &str, params: &Value) -> Value {
        self.number += 1;
        let mut command = json!({"id": self.number, "method": method, "params": params});
        if let Some(Tab(session)) = tab {
            command["sessionId"] = session.as_str().into();
        }
        let input = self.child.0.stdin.as_mut().unwrap();
        write!(input, "{command}\0").unwrap();
        loop {
            let mut message = self.messages.recv_timeout(TIME_LIMIT).expect("the browser responds");
            if message["id"] == self.number {
                assert!(message["error"].is_null(), "{method}: {message}");
                return message["result"].take();
            }
            let method = message["method"].as_str().unwrap_or_default();
            let console_events =
                ["Runtime.exceptionThrown", "Runtime.consoleAPICalled", "Log.entryAdded"];
            if console_events.contains(&method) {
                self.console.push(message);
            }
        }
    }

    /// Opens a page on a screen of this width and height, and waits until it has loaded. Before
    /// that, an element can already have its text while it is still hidden and ignores input.
    pub(crate) fn open(&mut self, url: &str, [width, height]: [u32; 2]) -> Tab {
        let target = self.command(None, "Target.createTarget", &json!({"url": "about:blank"}));
        let params = json!({"targetId": target["targetId"], "flatten": true});
        let session = self.command(None, "Target.attachToTarget", &params);
        let tab = Tab(session["sessionId"].as_str().unwrap().to_owned());
        for domain in ["Runtime.enable", "Log.enable", "Page.enable"] {
            self.command(Some(&tab), domain, &json!({}));
        }
        let screen = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600});
        self.command(Some(&tab), "Emulation.setDeviceMetricsOverride", &screen);
        self.command(Some(&tab), "Page.navigate", &json!({"url": url}));
        let is_loaded = "location.protocol !== 'about:' && document.readyState === 'complete'";
        wait_for("the page to load", || self.value(&tab, is_loaded) == true);
        tab
    }

    /// The value of a JavaScript expression.
    pub(crate) fn value(&mut self, tab: &Tab, expression: &str) -> Value {
        let params = json!({"expression": expression, "returnByValue": true});
        let result = self.command(Some(tab), "Runtime.evaluate", &params);
        assert!(result["exceptionDetails"].is_null(), "{expression}: {result}");
        result["result"]["value"].clone()
    }

    /// Waits until an element's text satisfies a predicate, and returns it.
    pub(crate) fn text(&mut self, tab: &Tab, of: &str, is: impl Fn(&str) -> bool) -> String {
        let expression = format!("document.querySelector({of:?})?.innerText ?? ''");
        wait_for(&format!("the expected text in {of}"), || {
            let value = self.value(tab, &expression);
            value.as_str().filter(|text| is(text)).map(str::to_owned)
        })
    }

    /// Presses and releases a key. Unlike a scripted event, this triggers the default action.
    pub(crate) fn press(&mut self, tab: &Tab, key: &str) {
        let (code, text) = match key {
            "Enter" => (13, "\r"),
            " " => (32, " "),
            "ArrowLeft" => (37, ""),
            "ArrowRight" => (39, ""),
            _ => panic!("unknown key {key:?}"),
        };
        for kind in ["keyDown", "keyUp"] {
            let event =
                json!({"type": kind, "key": key, "text": text, "windowsVirtualKeyCode": code});
            self.command(Some(tab), "Input.dispatchKeyEvent", &event);
        }
    }

    /// Clicks a button once it exists and is enabled.
    pub(crate) fn click(&mut self, tab: &Tab, button: &str) {
        let expression = format!(
            "(button => button && button.ariaDisabled !== 'true' && (button.click(), true))(document.querySelector({button:?}))"
        );
        wait_for(&format!("the button {button}"), || self.value(tab, &expression) == true);
    }
}
