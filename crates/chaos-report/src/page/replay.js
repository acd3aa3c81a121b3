'use strict';
/**
 * Replays the failovers of a report. A message takes microseconds and a timeout takes seconds, so each interval between
 * two recorded times gets about the same time in the replay. The clock shows the real time since the fault.
 *
 * @typedef {{caption: string, frames: Frame[], messages: (MessageLine & {words: ?string})[], steps: {at: number, words: string}[]}} Replay
 */
(function () {
  const SHORT_US = 300000, LONG_US = 900000;
  /** Real intervals of at least this length play for `LONG_US`. */
  const LONG_FROM_US = 2000;
  const data = document.getElementById('replays');
  if (!data) return;
  /** @type {Replay[]} */
  const replays = JSON.parse(data.textContent);
  const box = document.getElementById('replay');
  const choice = box.querySelector('select');
  const list = box.querySelector('tbody');
  /** @type {Recording} In replay time. */
  const recording = { frames: [], messages: [] };
  const drawPicture = raftPicture(box.querySelector('svg'), recording, function (message) { return message.arrived; });
  /** @type {{real: number, shown: number}[]} The recorded times, sorted. */
  let times = [];
  /** @type {Cue[]} The rows of the list, in replay time. */
  let cues = [];

  /** @param {number[]} reals */
  function stretch(reals) {
    const sorted = Array.from(new Set(reals)).sort(function (a, b) { return a - b; });
    let shown = 0;
    times = sorted.map(function (real, position) {
      if (position > 0) shown += real - sorted[position - 1] < LONG_FROM_US ? SHORT_US : LONG_US;
      return { real: real, shown: shown };
    });
  }
  /** @param {number} real One of the recorded times. */
  function shownTime(real) { return times.find(function (time) { return time.real === real; }).shown; }

  /** @param {number} shown */
  function realTime(shown) {
    const before = times.findLast(function (time) { return time.shown <= shown; });
    const after = times.find(function (time) { return shown < time.shown; });
    if (!after) return before.real;
    return before.real + (after.real - before.real) * (shown - before.shown) / (after.shown - before.shown);
  }

  /** @param {Replay} replay */
  function load(replay) {
    /** @param {{at: number}} item */
    const atOf = function (item) { return item.at; };
    stretch([...replay.frames.map(atOf), ...replay.steps.map(atOf), ...replay.messages.map(function (line) { return line.mono_us; })]);
    recording.frames = replay.frames.map(function (frame) { return { ...frame, at: shownTime(frame.at) }; });
    box.querySelector('.caption').textContent = replay.caption;
    recording.messages = [];
    for (const line of replay.messages) recordMessage(recording, { ...line, mono_us: shownTime(line.mono_us) }, line.words);
    cues = replay.steps.map((step) => ({ at: shownTime(step.at), words: step.words }));
    list.replaceChildren(...replay.steps.map(function (step) {
      const row = document.createElement('tr');
      for (const text of ['+' + durationText(step.at), step.words]) row.insertCell().textContent = text;
      return row;
    }));
  }

  const player = timePlayer(box.querySelector('.player'), {
    grows: false,
    cues: () => cues,
    from: function () { return 0; },
    to: function () { return times[times.length - 1].shown + 2 * LONG_US; },
    label: function (at) { return realTime(at) < 0 ? 'before' : '+' + durationText(realTime(at)); },
    draw: function (at) {
      drawPicture(at);
      const current = cues.findLast((cue) => cue.at <= at);
      cues.forEach(function (cue, position) {
        list.rows[position].classList.toggle('present', cue.at === current?.at);
        list.rows[position].classList.toggle('future', at < cue.at);
      });
    },
  });
  choice.onchange = function () {
    load(replays[choice.selectedIndex]);
    player.seek(0, true);
  };
  list.onclick = function (event) {
    const row = /** @type {Element} */ (event.target).closest('tr');
    if (row) player.seek(cues[row.sectionRowIndex].at, false);
  };
  load(replays[0]);
  player.seek(0, false);
})();
