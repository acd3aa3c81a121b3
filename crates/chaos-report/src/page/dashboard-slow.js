'use strict';
/**
 * The slow-motion view: the diagram, each node's last entries, and the dashboard's writes, all at
 * the slider's position.
 *
 * @typedef {PictureNode & {is_apart: boolean, commit: number, entries: {index: number, term: number, name: string}[]}} SlowNode
 * @typedef {{news: string, lesson: ?string, can_write: boolean, allows_lesson: boolean, cuts: number[][], nodes: SlowNode[],
 *   writes: {name: string, stages: boolean[], is_lost: boolean, text: string}[]}} Slow
 *
 * @param {(time: number) => void} onTime Draws the other parts of the page that depend on the time.
 */
function slowMotion(onTime) {
  const STAGES = ['appended', 'replicated', 'committed', 'acknowledged'];
  const NAME_PX = 40, ENTRY_PX = 54;
  /** The diagram lags by this much, so that a message is known before it is drawn. */
  const LAG_US = 250000;
  /** A sentence waits this long for the next poll, which brings the state that it describes. */
  const TEXT_DELAY_US = 200000;
  /** A smaller lag counts as live. */
  const LIVE_US = 1e6;
  /** The slider reaches back this far. */
  const KEPT_US = 600e6;
  /** A page that missed the first election replays it, starting this long before its first step. */
  const LEAD_IN_US = 4e6;
  /** @param {string} id */
  const by = function (id) { return document.getElementById(id); };
  /** @type {{frames: (Slow & Frame)[], messages: Message[]}} */
  const recording = { frames: [], messages: [] };
  const drawPicture = raftPicture(document.querySelector('svg#raft'), recording, arrivalOf);
  /** @type {Cue[]} */
  const cues = [];
  let latest = 0;
  /** The supervisor's clock minus the page's. */
  let offset = -Infinity;
  /** @type {?{from: number, to: number}} */
  let firstElection = null;
  /** Whether the page is replaying the first election before going live. */
  let catchesUp = false;
  let hasConnected = false;
  /** Whether the playback is in a lesson, which the live cluster may have completed already. */
  let showsLesson = false;
  /** @type {?Slow} */
  let drawn = null;

  const player = timePlayer(by('player'), {
    grows: true,
    from: function () { return recording.frames.length ? recording.frames[0].at : latest; },
    to: present,
    label: function (at) { return isLive(at) ? 'live' : ((present() - at) / 1e6).toFixed(0) + ' s ago'; },
    draw: draw,
    cues: () => cues,
    onUserSeek: function () { catchesUp = false; },
  });

  function present() { return Math.max(Math.min(performance.now() * 1e3 + offset - LAG_US, latest), 0); }

  /** @param {number} at */
  function isLive(at) { return present() - at < LIVE_US; }

  /** A late message was held up by a cut link or a paused node. @param {Message} message */
  function arrivalOf(message) {
    if (message.arrived !== null && message.arrived < message.sent + 1.5 * TRAVEL_US) return message.arrived;
    const frame = frameAt(recording, message.sent + TRAVEL_US / 2);
    return isCut(frame, message.line.from, message.line.to) ? null : message.sent + TRAVEL_US;
  }

  /** @param {string} name @param {string} classes @param {...(Node|string)} children */
  function make(name, classes, ...children) {
    const element = document.createElement(name);
    element.className = classes;
    element.append(...children);
    return element;
  }

  /** @param {SlowNode[]} nodes */
  function drawLogs(nodes) {
    const logs = by('logs');
    const last = Math.max(1, ...nodes.flatMap(function (member) { return member.entries.map(function (entry) { return entry.index; }); }));
    const columns = Math.min(Math.max(Math.floor((logs.clientWidth - NAME_PX) / ENTRY_PX), 3), 10);
    const indexes = Array.from({ length: columns }, function (_, position) { return Math.max(last - columns, 0) + position + 1; });
    const rows = nodes.map(function (member) {
      const cells = indexes.map(function (index) {
        const entry = member.entries.find(function (entry) { return entry.index === index; });
        if (!entry) return make('div', 'cell');
        const classes = 'cell entry k' + entry.term % 5 + (index <= member.commit ? ' committed' : '');
        return make('div', classes, make('b', '', entry.name), make('small', '', 'term ' + entry.term));
      });
      return make('div', member.is_apart ? 'log apart' : 'log', make('b', 'who', 'n' + member.node), ...cells);
    });
    const numbers = indexes.map(function (index) { return make('small', 'index', String(index)); });
    logs.replaceChildren(make('div', 'log', make('small', 'who', 'entry'), ...numbers), ...rows);
  }

  /** A write's description is omitted while it is the headline. @param {Slow} slow */
  function drawWrites(slow) {
    by('writes').querySelector('tbody').replaceChildren(...slow.writes.map(function (write) {
      const stages = STAGES.map(function (name, position) { return make('span', write.stages[position] ? 'mark pass' : 'mark not-yet', name); });
      if (write.is_lost) stages.splice(2, 2, make('span', 'mark fail', 'never committed'));
      const text = make('div', '', write.text === slow.news ? '' : write.text);
      return make('tr', '', make('th', '', write.name), make('td', '', ...stages, text));
    }));
  }

  /** @param {number} at */
  function draw(at) {
    if (catchesUp && firstElection.to + LEAD_IN_US < at) return goLive();
    drawPicture(at);
    onTime(at - TEXT_DELAY_US);
    document.body.classList.toggle('is-past', !isLive(at));
    const caption = catchesUp ? 'This is a recording of the first election.' : '';
    const frame = frameAt(recording, at);
    if (!frame) return;
    const texts = frameAt(recording, at - TEXT_DELAY_US);
    showsLesson = Boolean(texts.lesson);
    const lesson = texts.lesson || caption;
    if (by('lesson').textContent !== lesson) by('lesson').textContent = lesson;
    if (by('cost').textContent !== texts.news) by('cost').textContent = texts.news;
    if (frame === drawn) return;
    drawn = frame;
    drawLogs(frame.nodes);
    drawWrites(frame);
  }

  function goLive() {
    catchesUp = false;
    player.seek(Infinity, true);
  }

  /**
   * Skips the backlog. Plays the first election instead, if it began before the page was opened,
   * and the user has done nothing since.
   */
  function catchUp() {
    const wasConnected = hasConnected;
    hasConnected = true;
    if (wasConnected || !recording.frames.length) return;
    const isUsed = recording.frames.some(function (frame) { return frame.writes.length || frame.nodes.some(function (node) { return node.is_apart; }); });
    if (isUsed || !firstElection || present() < firstElection.from || firstElection.from < recording.frames[0].at) return goLive();
    catchesUp = true;
    player.seek(firstElection.from - LEAD_IN_US, true);
  }

  /**
   * Adds a cue if the headline or the lesson's caption has changed.
   * @param {number} at @param {Slow|undefined} before @param {Slow} after
   */
  function addCue(at, before, after) {
    const changed = [];
    if (after.news !== before?.news) changed.push(after.news);
    if (after.lesson !== before?.lesson) changed.push(after.lesson ?? '');
    if (changed.length) cues.push({ at: at + TEXT_DELAY_US, words: changed.join('') });
    while (cues.length && cues[0].at < at - KEPT_US) cues.shift();
  }

  addEventListener('resize', function () { drawn = null; });
  return {
    goLive: goLive,
    catchUp: catchUp,
    showsLesson: () => showsLesson,
    /** @param {number} at The timestamp of any line from the supervisor. */
    tick: function (at) {
      latest = Math.max(latest, at);
      offset = Math.max(offset, at - performance.now() * 1e3);
    },
    /** @param {number} at @param {Slow} slow */
    frame: function (at, slow) {
      if (!recording.frames.length) goLive();
      const before = recording.frames[recording.frames.length - 1];
      addCue(at, before, slow);
      if (!before || JSON.stringify({ ...slow, at: before.at }) !== JSON.stringify(before)) recording.frames.push({ ...slow, at: at });
      while (recording.frames.length > 1 && recording.frames[1].at < at - KEPT_US) recording.frames.shift();
      while (recording.messages.length && recording.messages[0].sent < at - KEPT_US) recording.messages.shift();
    },
    /** @param {MessageLine} line @param {?string} reason */
    message: function (line, reason) { recordMessage(recording, line, reason); },
    /** @param {{kind: string, mono_us: number}} step */
    step: function (step) {
      firstElection = firstElection || { from: step.mono_us, to: Infinity };
      if (step.kind === 'first_commit') firstElection.to = Math.min(firstElection.to, step.mono_us);
    },
  };
}
