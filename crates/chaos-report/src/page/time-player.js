'use strict';
/**
 * A button and a slider that choose the time of a picture. Times are in microseconds.
 *
 * @typedef {object} TimeSource
 * @property {function(): number} from
 * @property {function(): number} to
 * @property {boolean} grows Whether `to` advances with the clock.
 * @property {function(number): string} label
 * @property {function(number): void} draw
 *
 * @param {HTMLElement} controls
 * @param {TimeSource} source
 */
function timePlayer(controls, source) {
  const FRAME_MS = 33;
  const [toggle, toEnd] = controls.querySelectorAll('button');
  const slider = controls.querySelector('input');
  const clock = controls.querySelector('output');
  /** The time of the picture. Infinity follows the end. */
  let at = source.grows ? Infinity : 0;
  let isPlaying = false;
  let timer = 0;
  let tickedAt = 0;

  function show() {
    const shown = Math.max(Math.min(at, source.to()), source.from());
    const word = isPlaying ? 'pause' : 'play';
    // A button keeps its text node, so that no click gets lost.
    if (toggle.textContent !== word) toggle.textContent = word;
    toEnd.hidden = !source.grows;
    toEnd.disabled = at === Infinity;
    slider.min = String(Math.floor(source.from()));
    slider.max = String(Math.ceil(source.to()));
    slider.value = String(Math.round(shown));
    clock.textContent = source.label(shown);
    source.draw(shown);
  }
  function tick() {
    const now = performance.now();
    if (isPlaying) at = Math.max(at, source.from()) + (now - tickedAt) * 1e3;
    tickedAt = now;
    if (isPlaying && source.to() <= at) {
      if (source.grows) at = Infinity;
      else setPlaying(false);
    }
    show();
  }
  /** @param {boolean} plays */
  function setPlaying(plays) {
    isPlaying = plays;
    tickedAt = performance.now();
    clearInterval(timer);
    if (plays || source.grows) timer = setInterval(tick, plays ? FRAME_MS : 10 * FRAME_MS);
  }
  /** @param {number} time @param {boolean} plays */
  function seek(time, plays) {
    at = time;
    setPlaying(plays);
    show();
  }

  toggle.onclick = function () {
    const hasEnded = !source.grows && source.to() <= at;
    seek(hasEnded ? source.from() : Math.min(at, source.to()), !isPlaying);
  };
  toEnd.onclick = function () { seek(Infinity, true); };
  slider.oninput = function () { seek(Number(slider.value), false); };
  return { seek: seek };
}
