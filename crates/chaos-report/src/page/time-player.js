'use strict';
/**
 * The playback controls of a recording. Recorded times are in microseconds.
 *
 * @typedef {{at: number, words: string}} Cue An event, with the text that appears at its time.
 *
 * @typedef {object} TimeSource
 * @property {() => number} from
 * @property {() => number} to
 * @property {boolean} grows Whether `to` advances with the clock.
 * @property {() => Cue[]} cues Sorted by time.
 * @property {(at: number) => string} label
 * @property {(at: number) => void} draw
 * @property {() => void} [onUserSeek]
 */

/**
 * How long text must stay visible: a second to notice it, and then 20 characters per second.
 * @param {string} words
 */
function readingMs(words) {
  return words ? Math.max(2000, 1000 + 50 * words.length) : 0;
}

/**
 * Formats a duration with three significant digits, like the tables of the report.
 * @param {number} us
 */
function durationText(us) {
  if (us < 999.5) return Math.round(us) + ' µs';
  return us < 999500 ? (us / 1e3).toPrecision(3) + ' ms' : (us / 1e6).toFixed(2) + ' s';
}

/**
 * Unlike the `disabled` attribute, this lets the button keep the keyboard focus.
 * @param {Element} button
 * @param {boolean} isDisabled
 */
function setDisabled(button, isDisabled) {
  button.setAttribute('aria-disabled', String(isDisabled));
}

/**
 * Binds the space bar and the arrow keys while a player's picture is on screen.
 * @param {HTMLElement} controls
 * @param {Record<string, () => void>} actions By key name.
 */
function bindPlayerKeys(controls, actions) {
  const picture = controls.parentElement ?? controls;
  /** @type {Record<string, string>} Natively, these would move the slider by a microsecond. */
  const SLIDER_KEYS = { ArrowUp: 'ArrowRight', ArrowDown: 'ArrowLeft' };
  /** @type {?Element} The space bar still presses a button that was reached by keyboard. */
  let tabbedTo = null;
  addEventListener('focusin', function () {
    tabbedTo = document.querySelector(':is(button, summary):focus-visible');
  });

  addEventListener('keydown', function (event) {
    const isOnSlider = event.target instanceof HTMLInputElement;
    const action = actions[(isOnSlider && SLIDER_KEYS[event.key]) || event.key];
    if (!action || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
    const { top, bottom } = picture.getBoundingClientRect();
    if (bottom <= 0 || innerHeight <= top) return;
    const isSpace = event.key === ' ';
    if (isSpace && tabbedTo?.matches(':focus:not([aria-disabled=true])')) return;
    event.preventDefault();
    if (!(isSpace && event.repeat)) action();
  });
}

/**
 * The playback position. It passes a cue only after the previous one has had its reading time.
 * @param {TimeSource} source
 */
function playhead(source) {
  /** A live view falls behind while its user reads, and catches up while nothing happens. */
  const CATCH_UP_SPEED = 3;
  /** This long after its last text has been read, a live view skips to the present. */
  const LINGER_MS = 2000;
  let at = 0;
  let unreadMs = 0;
  /** After seeking backwards, playback runs at normal speed until the next cue. */
  let idleSpeed = 1;

  function time() { return Math.max(Math.min(at, source.to()), source.from()); }

  function nextCue() {
    const now = time();
    return source.cues().find((cue) => now < cue.at && cue.at <= source.to());
  }

  function previousCue() {
    const now = time();
    return source.cues().findLast((cue) => cue.at < now);
  }

  /** @param {number} target */
  function jump(target) {
    at = Math.min(target, source.to());
    unreadMs = 0;
    idleSpeed = target === Infinity ? CATCH_UP_SPEED : 1;
  }

  /**
   * @param {number} elapsedMs
   * @returns {boolean} Whether the position has reached a cue.
   */
  function advance(elapsedMs) {
    const next = nextCue();
    at = time();
    let speed = idleSpeed;
    if (unreadMs > 0) speed = next ? Math.min((next.at - at) / (unreadMs * 1e3), 1) : 1;
    at = Math.min(at + elapsedMs * 1e3 * speed, next ? next.at : source.to());
    unreadMs -= elapsedMs;
    if (!next && idleSpeed > 1 && unreadMs < -LINGER_MS) at = source.to();
    if (at !== next?.at) return false;

    const reached = source.cues().filter((cue) => cue.at === at);
    unreadMs = readingMs(reached.map((cue) => cue.words).join(''));
    if (source.grows) idleSpeed = CATCH_UP_SPEED;
    return true;
  }

  return { time, nextCue, previousCue, jump, advance };
}

/**
 * @param {HTMLElement} controls
 * @param {TimeSource} source
 */
function timePlayer(controls, source) {
  const FRAME_MS = 33;
  const [toggle, back, forward, toEnd] = controls.querySelectorAll('button');
  const [slider] = controls.querySelectorAll('input');
  const [clock] = controls.querySelectorAll('output');
  const head = playhead(source);
  let isPlaying = false;
  let pausesAtCue = false;
  let timer = 0;
  let tickedAt = 0;

  function show() {
    const at = head.time();
    const word = isPlaying ? 'pause' : 'play';
    // A button keeps its text node, so that no click gets lost.
    if (toggle.textContent !== word) toggle.textContent = word;
    slider.min = String(Math.floor(source.from()));
    slider.max = String(Math.ceil(source.to()));
    slider.value = String(Math.round(at));
    clock.textContent = source.label(at);
    slider.setAttribute('aria-valuetext', source.label(at));
    source.draw(at);
  }
  function tick() {
    const now = performance.now();
    const isAtCue = isPlaying && head.advance(now - tickedAt);
    tickedAt = now;
    if (hasEnded() || (isAtCue && pausesAtCue)) seek(head.time(), false);
    else show();
  }
  function hasEnded() { return !source.grows && source.to() <= head.time(); }

  /** @param {number} time @param {boolean} plays */
  function seek(time, plays) {
    head.jump(time);
    isPlaying = plays;
    pausesAtCue = false;
    tickedAt = performance.now();
    clearInterval(timer);
    if (plays || source.grows) timer = setInterval(tick, plays ? FRAME_MS : 10 * FRAME_MS);
    show();
  }
  /** @param {number} time @param {boolean} plays */
  function userSeek(time, plays) {
    source.onUserSeek?.();
    seek(time, plays);
  }
  function togglePlaying() { userSeek(hasEnded() ? source.from() : head.time(), !isPlaying); }
  function stepBack() { userSeek(head.previousCue()?.at ?? source.from(), false); }

  /** If the next event has not happened yet, a live view plays until it does. */
  function stepForward() {
    const next = head.nextCue();
    userSeek(next?.at ?? Infinity, !next && source.grows);
    pausesAtCue = true;
  }

  toggle.onclick = togglePlaying;
  back.onclick = stepBack;
  forward.onclick = stepForward;
  toEnd.hidden = !source.grows;
  toEnd.onclick = () => userSeek(Infinity, true);
  slider.oninput = () => userSeek(Number(slider.value), false);
  bindPlayerKeys(controls, { ' ': togglePlaying, ArrowLeft: stepBack, ArrowRight: stepForward });
  return { seek };
}
