'use strict';
/**
 * The dashboard's event stream. It reports every way in which the supervisor can go missing, so
 * that the page never shows a stale state as the current one.
 *
 * @param {string} url
 * @param {(data: string) => void} onData
 * @param {(problem: ?string) => void} onProblem Receives `null` when the stream works again.
 * @returns {() => void} Closes the stream.
 */
function connect(url, onData, onProblem) {
  /** The supervisor sends a line at least once a second. */
  const SILENCE_MS_MAX = 5000;
  const source = new EventSource(url);
  let watchdog = 0;
  let isLive = false;

  /** @param {string} problem */
  function fail(problem) {
    clearTimeout(watchdog);
    isLive = false;
    onProblem(problem);
  }

  function watch() {
    clearTimeout(watchdog);
    watchdog = setTimeout(fail, SILENCE_MS_MAX, 'The supervisor is not responding.');
  }

  /** An `EventSource` hides the response that rejects it, so this repeats its request. */
  async function explainRejection() {
    const response = await fetch(url);
    if (response.ok) return response.body?.cancel();
    if (response.status === 403) return fail('Another run now uses this port. Open the URL that it printed.');
    fail('The supervisor rejected this page: ' + await response.text() + '.');
  }

  source.onmessage = function (message) {
    watch();
    if (!isLive) onProblem(null);
    isLive = true;
    onData(message.data);
  };
  source.onerror = function () {
    if (source.readyState !== EventSource.CLOSED) {
      fail('Connection lost. If chaos-ctl has exited, start it again and open the URL that it prints.');
      return;
    }
    const giveUp = () => fail('Connection lost. Reload the page to try again.');
    giveUp();
    explainRejection().catch(giveUp);
  };
  watch();
  return function () {
    clearTimeout(watchdog);
    source.close();
  };
}
