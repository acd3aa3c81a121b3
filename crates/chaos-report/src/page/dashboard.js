'use strict';
/**
 * The dashboard: shows the supervisor's status, and sends the user's commands. The supervisor
 * generates the text, and this script only displays it.
 *
 * @typedef {{tone: 'good'|'degraded'|'bad'|'neutral', text: string}} Headline
 * @typedef {{cluster: Headline, fault: ?Headline, nodes: {node: number, text: string, acts: string[]}[],
 *   acts: string[], own_load: ?boolean, name: string, slow?: Slow}} Status
 */
(function () {
  const LOG_MAX = 100;
  /** The labels of the actions on a node. */
  const LABEL = { kill: 'kill', pause: 'pause', resume: 'resume', start: 'start', partition: 'cut off', heal: 'heal' };
  /** The action that undoes each action. */
  const OPPOSITE = { kill: 'start', start: 'kill', pause: 'resume', resume: 'pause', partition: 'heal', heal: 'partition' };
  const HARMFUL = ['kill', 'pause', 'partition'];
  /** The header's class and label for each cluster tone. */
  const HEADER = { good: ['pass', 'LIVE'], degraded: ['degraded', 'DEGRADED'], bad: ['fail', 'NO LEADER'], neutral: ['harness', 'LIVE'] };
  const token = encodeURIComponent(document.documentElement.dataset.token);
  const by = function (id) { return document.getElementById(id); };
  const chart = liveChart(document.querySelector('svg#live'));
  const election = electionList(by('election'));
  const slow = slowMotion(election.draw);
  /** In-flight commands. */
  const pending = new Set();
  /** @type {?Status} */
  let status = null;
  let isDrawn = false, isOver = false, isConnected = false;
  const disconnect = connect('/events?token=' + token, take, onProblem);

  /** @param {string} selector @returns {NodeListOf<HTMLButtonElement>} */
  function findButtons(selector) { return document.querySelectorAll(selector); }

  /** Enables the buttons that have an effect now. */
  function enable() {
    const isOff = isOver || !isConnected;
    for (const button of findButtons('[data-do]')) {
      const command = button.dataset.do + ' ' + button.dataset.target;
      const isUseful = !button.closest('.acts') || status && status.acts.includes(command);
      setDisabled(button, isOff || pending.has(command) || !isUseful);
    }
    // Only `up` clusters support the dashboard workload. A scenario's links depend on its faults.
    by('lab').hidden = isOver || !status || status.own_load === null || status.nodes.length < 3 || status.acts.includes('partition minority');
    const isHidden = !(status && status.slow);
    by('write').hidden = isHidden;
    setDisabled(by('write'), isOff || isHidden || !status.slow.can_write || pending.has('write'));
    for (const button of findButtons('[data-lesson]')) {
      button.hidden = isHidden;
      setDisabled(button, isOff || isHidden || !status.slow.allows_lesson || slow.showsLesson() || pending.has('lesson'));
    }
    const load = by('load'), runs = status && status.own_load;
    load.hidden = !status || status.own_load === null;
    setDisabled(load, isOff || !status || pending.has('load'));
    load.textContent = runs ? 'stop workload' : 'start workload';
  }
  /** @param {Status} next */
  function onStatus(next) {
    if (isOver || !isConnected) return;
    status = next;
    [by('strip').className, by('verdict').textContent] = HEADER[next.cluster.tone];
    by('name').textContent = next.name;
    by('state').className = next.cluster.tone;
    by('state').firstElementChild.textContent = next.cluster.text;
    if (next.slow) {
      document.body.classList.add('slow-motion');
      for (const id of ['slow', 'entries', 'terms']) by(id).hidden = false;
      by('cost').className = '';
    } else if (next.fault) {
      by('cost').className = next.fault.tone;
      // Screen readers wait until the duration in the sentence stops changing.
      by('cost').setAttribute('aria-busy', String(next.fault.tone === 'bad'));
      by('cost').textContent = next.fault.text;
    }
    const body = by('nodes').querySelector('tbody');
    next.nodes.forEach(function (member, position) {
      const row = body.rows[position] || body.insertRow(), buttons = member.node + ' ' + member.acts;
      // Rebuild the buttons only when they change, so that no click is lost.
      if (row.dataset.buttons !== buttons) {
        row.dataset.buttons = buttons;
        const focused = /** @type {?HTMLElement} */ (row.querySelector('button:focus'));
        row.textContent = '';
        const name = document.createElement('th');
        name.textContent = 'n' + member.node;
        row.append(name);
        row.insertCell();
        const cell = row.insertCell();
        for (const act of member.acts) cell.append(button(act, 'n' + member.node), ' ');
        if (focused) refocus(row, focused.dataset.do);
      }
      const log = chart.log(member.node), detail = document.createElement('small');
      detail.textContent = log ? 'last index ' + log.last + ', committed ' + log.commit : '';
      row.cells[1].replaceChildren(member.text, detail);
    });
    while (body.rows.length > next.nodes.length) body.deleteRow(-1);
    by('nodes').parentElement.hidden = !next.nodes.length;
    enable();
  }
  /**
   * Keeps the focus on the same action or on its opposite, so that Enter never injects an unrelated
   * fault. Otherwise the row takes the focus.
   * @param {HTMLElement} row @param {string} act
   */
  function refocus(row, act) {
    const successor = /** @type {?HTMLElement} */ (row.querySelector(`[data-do=${act}], [data-do=${OPPOSITE[act]}]`));
    row.tabIndex = -1;
    (successor ?? row).focus({ preventScroll: true });
  }
  /** @param {string} act @param {string} target */
  function button(act, target) {
    const node = document.createElement('button');
    node.type = 'button';
    node.dataset.do = act;
    node.dataset.target = target;
    node.textContent = LABEL[act];
    if (HARMFUL.includes(act)) node.dataset.fault = act;
    return node;
  }

  /** @param {ClusterEvent & {verdict?: string, why?: string, html?: string}} line */
  function onEvent(line) {
    if (line.kind === 'report') return link(line.html);
    election.add(line);
    if (line.step) return slow.step(line.step);
    chart.event(line);
    const words = line.words || line.verdict && line.verdict + ': ' + line.why;
    if (words) {
      const row = document.createElement('tr');
      for (const text of [(chart.since(line.mono_ns / 1e3) / 1e6).toFixed(2) + ' s', words]) row.insertCell().textContent = text;
      by('log').prepend(row);
      while (by('log').childElementCount > LOG_MAX) by('log').lastElementChild.remove();
    }
    if (line.kind === 'verdict') finish(line.verdict, line.why);
    if (line.kind === 'stopped') finish('STOPPED', 'The cluster has stopped. To start it again, rerun the command in the terminal.');
  }
  /** @param {string} verdict @param {string} why */
  function finish(verdict, why) {
    isOver = true;
    const look = { PASS: 'pass', FAIL: 'fail', UNSAFE: 'fail', INCONCLUSIVE: 'open' }[verdict] || 'harness';
    by('sign').textContent = { PASS: '✓', FAIL: '✗', UNSAFE: '✗', INCONCLUSIVE: '?', STOPPED: '■' }[verdict] || '!';
    by('why').textContent = why;
    showWithoutStatus(look, verdict, 'The cluster has stopped');
  }
  /** @param {?string} problem Why the supervisor is unreachable. `null` if it is connected. */
  function onProblem(problem) {
    if (isOver) return problem && disconnect();
    isConnected = !problem;
    document.body.classList.toggle('is-disconnected', !isConnected);
    by('sign').textContent = isConnected ? '●' : '!';
    by('why').textContent = problem ?? 'connected';
    if (problem) showWithoutStatus('fail', 'DISCONNECTED', 'unknown');
  }
  /** @param {string} look The header's class. @param {string} label @param {string} state */
  function showWithoutStatus(look, label, state) {
    by('strip').className = look;
    by('verdict').textContent = label;
    by('state').className = 'neutral';
    by('state').firstElementChild.textContent = state;
    enable();
  }
  /** Links to an in-memory copy of the report, because the server exits. @param {string} html */
  function link(html) {
    const report = /** @type {HTMLAnchorElement} */ (by('report'));
    report.href = URL.createObjectURL(new Blob([html], { type: 'text/html' }));
    report.hidden = false;
  }

  /** @param {string} command @param {string} path @param {object} body */
  function send(command, path, body) {
    const said = by('said');
    said.textContent = '';
    pending.add(command);
    enable();
    fetch(path + '?token=' + token, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) })
      .then(function (response) { return response.text().then(function (text) { return response.ok ? '' : 'The supervisor rejected “' + command + '”: ' + text; }); })
      .catch(function () { return isOver ? '' : 'The supervisor did not respond to “' + command + '”.'; })
      .then(function (text) { said.textContent = text; pending.delete(command); enable(); });
  }
  document.addEventListener('click', function (event) {
    const pressed = /** @type {Element} */ (event.target).closest('button');
    if (!pressed || pressed.closest('.player, [aria-disabled=true]')) return;
    if (status && status.slow) slow.goLive();
    if (pressed.dataset.lesson) return send('lesson', '/lesson/' + pressed.dataset.lesson, {});
    if (pressed.id === 'write') return send('write', '/write', {});
    if (pressed.id === 'load') return send('load', status.own_load ? '/load/stop' : '/load/start', {});
    const body = { do: pressed.dataset.do, target: pressed.dataset.target };
    send(body.do + ' ' + body.target, '/do', body);
  });

  /** Fills in the cards next to the cluster state. */
  function cards() {
    const load = chart.load();
    by('rate').textContent = load.runs ? String(Math.round(load.rate)) : 'idle';
    by('p99').textContent = load.p99_us ? durationText(load.p99_us) : '–';
    by('errors').textContent = load.failed + ' / ' + load.unknown;
    by('errors').nextElementSibling.textContent = 'failed / unknown in ' + Math.round(load.window_us / 1e6) + ' s';
    by('age').textContent = Math.floor(chart.since() / 1e6) + ' s';
  }
  function draw() {
    isDrawn = false;
    if (status) onStatus(status);
    if (!(status && status.slow)) election.draw(Infinity);
    chart.draw();
    cards();
  }
  /** @param {string} data */
  function take(data) {
    let line;
    try { line = JSON.parse(data); } catch { return; }
    const at = line.mono_us || line.mono_ns / 1e3;
    if (!(at > 0)) return;
    chart.tick(at);
    slow.tick(at);
    if (line.kind) onEvent(line);
    else if (line.status) onStatus(line.status);
    else if (line.is_present) slow.catchUp();
    else if (line.message) slow.message(line.message, line.words);
    else if (line.state) chart.state(line);
    else if (line.ok !== undefined && line.length_us > 0) chart.sample(line);
    if (line.status && line.status.slow) slow.frame(at, line.status.slow);
    // Throttle redraws to four per second.
    if (!isDrawn) { isDrawn = true; setTimeout(draw, 250); }
  }
  enable();
})();
