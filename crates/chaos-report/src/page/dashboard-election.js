'use strict';
/**
 * Lists the steps of the latest election, starting with the fault that caused it.
 *
 * @typedef {{at: number, kind: string, words: string}} ElectionLine The kind of a fault is `cause`.
 *
 * @param {HTMLElement} section
 */
function electionList(section) {
  const LINES_MAX = 1000, STEPS_MAX = 24;
  const FIRST_STEPS = ['timeout', 'exit_noticed', 'quorum_lost', 'vote_request'];
  /** @type {ElectionLine[]} In chronological order. */
  const lines = [];
  let drawn = '';

  /** @param {number} until @returns {ElectionLine[]} */
  function latestElection(until) {
    let latest = [];
    let steps = [];
    /** The latest fault that has not caused an election yet. */
    let cause = null;
    let isElected = true;
    for (const line of lines.filter(function (entry) { return entry.at <= until; })) {
      if (line.kind === 'cause') {
        cause = line;
        continue;
      }
      if (FIRST_STEPS.includes(line.kind) && (cause || isElected)) {
        steps = cause ? [cause] : [];
        cause = null;
        isElected = false;
      }
      if (isElected) continue;
      steps.push(line);
      // An isolated node's failed PreVote is not an election, and must not hide the last one.
      if (line.kind === 'pre_vote' || line.kind === 'vote_request') latest = steps;
      isElected = line.kind === 'first_commit' || line.kind === 'follower' && latest !== steps;
    }
    // After split votes, keep the first line and the last steps.
    return latest.length > STEPS_MAX ? [latest[0], ...latest.slice(1 - STEPS_MAX)] : latest;
  }

  return {
    /** @param {ClusterEvent} event */
    add: function (event) {
      const isCause = event.kind === 'fault' || (event.kind === 'kill' || event.kind === 'pause') && event.role === 'leader';
      if (isCause) lines.push({ at: event.mono_ns / 1e3, kind: 'cause', words: event.words });
      else if (event.step) lines.push({ at: event.step.mono_us, kind: event.step.kind, words: event.words });
      lines.sort(function (a, b) { return a.at - b.at; });
      if (lines.length > LINES_MAX) lines.shift();
    },
    /** @param {number} until */
    draw: function (until) {
      const steps = latestElection(until);
      if (drawn === JSON.stringify(steps)) return;
      drawn = JSON.stringify(steps);
      section.hidden = !steps.length;
      section.querySelector('tbody').replaceChildren(...steps.map(function (step) {
        const row = document.createElement('tr');
        for (const text of ['+' + durationText(step.at - steps[0].at), step.words]) row.insertCell().textContent = text;
        return row;
      }));
    },
  };
}
