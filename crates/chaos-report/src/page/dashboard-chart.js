'use strict';
/**
 * The dashboard chart: throughput, latency, node roles and faults on one time axis.
 *
 * @typedef {{mono_us: number, length_us: number, ok: number, failed: number, unknown: number,
 *   p50_us: ?number, p99_us: ?number, max_us: ?number}} Sample Workload results for a short interval.
 * @typedef {{mono_us: number, node: number, state: string, role: string, term: number,
 *   commit: number, last?: number, snapshot_bytes?: number}} NodeState
 * @typedef {{at: number, last: number, commit: number, longest: number, bytes: number, hasSnapshot: boolean}} LogPoint
 * @typedef {{mono_ns: number, at_us?: number, kind: string, node?: number, number?: number, fault?: string,
 *   what?: string, words?: string, role?: string, power_loss?: boolean, step?: {mono_us: number, kind: string}}} ClusterEvent
 * @typedef {{from: number, to: number, is: string, term: number}} Span A period that a node spent in one role.
 *
 * @param {SVGElement} svg
 */
function liveChart(svg) {
  /** The letters of the roles, which the hint below the chart explains. */
  const LETTER = { leader: 'L', follower: 'F', candidate: 'C', learner: 'N', up: 'U', down: 'x', paused: 'P', silent: 'S', other: '?' };
  const KEPT_US = 120e6;
  /** On a narrow screen, the chart shows less time. */
  const NARROW = 600, NARROW_US = 30e6;
  const RIGHT = 40;
  /** Small enough for the whole chart to fit on a laptop screen. */
  const PLOT = 75, LANE = 19, ROW = 22;
  /** @type {Map<number, Span[]>} */
  const nodes = new Map();
  /** @type {Map<number, LogPoint[]>} */
  const logs = new Map();
  /** @type {{samples: Sample[], leaderTerms: {at: number, node: number, term: number}[],
   *   faults: {kind: string, number?: number, node?: number, from: number, to: number, what: string}[]}} */
  const kept = { samples: [], leaderTerms: [], faults: [] };
  /** The visible subset of the retained data. */
  let samples = [], leaderTerms = [], faults = [];
  let now = 0, begun = 0, shown = KEPT_US, left = 76, wide = 1000;

  /** @param {NodeState} line */
  function role(line) {
    if (line.state !== 'up') return line.state in LETTER ? line.state : 'other';
    if (!line.role) return 'up';
    return line.role in LETTER ? line.role : line.role === 'pre-candidate' ? 'candidate' : 'other';
  }
  /** An unresponsive node keeps its last log index. @param {NodeState} line */
  function onLog(line) {
    const points = logs.get(line.node) || [], before = points[points.length - 1];
    if (!line.last && !before) return;
    const { last, commit } = line.last ? line : before, bytes = line.snapshot_bytes || 0;
    const point = { at: line.mono_us, last: last, commit: commit, longest: last, bytes: bytes, hasSnapshot: bytes > 0 && !!before && bytes !== before.bytes };
    logs.set(line.node, points);
    points.push(point);
    // All states from one poll share a timestamp.
    const latest = Array.from(logs.values(), function (series) { return series[series.length - 1]; }).filter(function (other) { return other.at === point.at; });
    const longest = Math.max(...latest.map(function (other) { return other.last; }));
    for (const other of latest) other.longest = longest;
  }
  /** @param {NodeState} line */
  function onState(line) {
    onLog(line);
    const spans = nodes.get(line.node) || [], is = role(line), last = spans[spans.length - 1];
    nodes.set(line.node, spans);
    if (last) last.to = Math.min(line.mono_us, last.to);
    if (last && last.is === is && last.term === line.term && last.to === line.mono_us) last.to += 1e6;
    else spans.push({ from: line.mono_us, to: line.mono_us + 1e6, is: is, term: line.term });
    const newest = kept.leaderTerms[kept.leaderTerms.length - 1];
    // Without terms, the last node to claim leadership is the new leader.
    const isNew = !newest || (line.term ? newest.term < line.term : newest.node !== line.node && !(last && last.is === is));
    if (is === 'leader' && isNew) kept.leaderTerms.push({ at: line.mono_us, node: line.node, term: line.term });
  }
  /** @param {ClusterEvent} line */
  function onEvent(line) {
    const at = line.mono_ns / 1e3;
    if (line.at_us !== undefined) begun = at - line.at_us;
    for (const fault of kept.faults) {
      const isSame = line.number !== undefined && fault.number === line.number;
      const isBack = fault.node === line.node && fault.node !== undefined && (line.kind === 'start' || line.kind === 'resume');
      if (fault.to === Infinity && (line.kind === 'over' && isSame || isBack)) fault.to = at;
    }
    if (line.kind === 'fault' || line.kind === 'kill' || line.kind === 'pause') {
      const kind = line.power_loss ? 'power_loss' : line.fault || line.kind;
      kept.faults.push({ kind: kind, number: line.number, node: line.node, from: at, to: Infinity, what: line.words || line.kind });
    }
  }
  /** The data since `start`. The latest leader is kept, however old it is. */
  function since(start) {
    return {
      samples: kept.samples.filter(function (sample) { return sample.mono_us >= start; }),
      leaderTerms: kept.leaderTerms.filter(function (leader, position, all) { return !all[position + 1] || all[position + 1].at >= start; }),
      faults: kept.faults.filter(function (fault) { return fault.to >= start; }),
    };
  }
  /** Evicts expired data, and selects the visible range. A wider screen shows more. */
  function select() {
    const start = now - KEPT_US;
    nodes.forEach(function (spans) { while (spans.length && spans[0].to < start) spans.shift(); });
    logs.forEach(function (points) { while (points.length > 1 && points[0].at < start) points.shift(); });
    Object.assign(kept, since(start));
    ({ samples, leaderTerms, faults } = since(now - shown));
  }

  /**
   * @param {Element} parent
   * @param {string} name
   * @param {Object<string, string|number>} attributes
   * @param {string|number} [text]
   */
  function make(parent, name, attributes, text) {
    const node = document.createElementNS(svg.namespaceURI, name);
    for (const key in attributes) node.setAttribute(key, String(attributes[key]));
    if (text !== undefined) node.textContent = String(text);
    parent.appendChild(node);
    return node;
  }
  /** @param {number} us */
  function x(us) { return left + Math.min(Math.max((us - now) / shown + 1, 0), 1) * wide; }
  function block(y, high, from, to, paint, title) {
    const width = Math.max(x(to) - x(from), 1);
    make(make(svg, 'rect', Object.assign({ x: x(from), y: y, width: width, height: high }, paint)), 'title', {}, title);
    return width;
  }
  function side(y, text, isBold) { make(svg, 'text', { class: (isBold ? 'name' : 'tick') + ' end', x: left - 8, y: y }, text); }
  function head(y, text) { make(svg, 'text', { class: 'name', x: left, y: y }, text); }
  function well(y, high) { make(svg, 'rect', { class: 'well', x: left, y: y, width: wide, height: high }); }

  /** A step line, with gaps where the value is missing. */
  function steps(height, isClosed, y) {
    let path = '', end = 0;
    const close = function () { return isClosed && end ? 'V' + y + 'Z' : ''; };
    for (const sample of samples) {
      const up = height(sample), from = Math.max(sample.mono_us - sample.length_us, now - shown);
      if (up === null) { path += close(); end = 0; continue; }
      const joins = end && Math.abs(end - from) < 1e5;
      if (!joins) path += close() + 'M' + x(from).toFixed(1) + ' ' + (isClosed ? y : up.toFixed(1));
      path += 'V' + up.toFixed(1) + 'H' + x(sample.mono_us).toFixed(1);
      end = sample.mono_us;
    }
    return path + close();
  }
  function throughput(y) {
    const rate = function (sample) { return sample.ok * 1e6 / sample.length_us; };
    const most = Math.max.apply(null, samples.map(rate).concat(1));
    head(y - 6, 'Requests per second');
    side(y + 10, Math.round(most)); side(y + PLOT, 0);
    well(y, PLOT);
    make(svg, 'path', { class: 'ok', d: steps(function (sample) { return y + PLOT - rate(sample) / most * (PLOT - 4); }, true, y + PLOT) });
    for (const sample of samples) {
      if (sample.failed + sample.unknown) block(y + PLOT + 5, 8, sample.mono_us - sample.length_us, sample.mono_us, { class: sample.failed ? 'failed' : 'unknown' }, sample.failed + ' failed, ' + sample.unknown + ' unknown');
    }
    side(y + PLOT + 13, 'errors');
  }
  function latency(y) {
    const high = function (us) { return PLOT - Math.min(Math.max(Math.log10(Math.max(us, 1)) - 2, 0), 5) / 5 * PLOT; };
    head(y - 6, 'Latency, log scale');
    ['100 µs', '1 ms', '10 ms', '100 ms', '1 s', '10 s'].forEach(function (name, position) {
      make(svg, 'path', { class: 'grid', d: 'M' + left + ' ' + (y + PLOT - position * PLOT / 5) + 'h' + wide });
      side(y + PLOT + 4 - position * PLOT / 5, name);
    });
    ['max', 'p99', 'p50'].forEach(function (name, position) {
      const value = function (sample) { return sample.ok && sample[name + '_us'] ? y + high(sample[name + '_us']) : null; };
      make(svg, 'path', { class: 'line ' + name, d: steps(value, false, y) });
      make(svg, 'text', { class: 'tag ' + name, x: left + wide + 6, y: y + 24 + position * 14 }, name);
    });
  }
  function lane(y, id, spans) {
    side(y + 14, 'n' + id, true);
    well(y, LANE);
    for (const span of spans) {
      if (span.to < now - shown) continue;
      const paint = /down|paused|silent/.test(span.is) ? { fill: 'url(#c-' + span.is + ')' } : { class: span.is === 'up' ? 'follower' : span.is };
      const end = Math.min(span.to, now), width = block(y, LANE, span.from, end, paint, 'n' + id + ' ' + span.is + (span.term ? ' in term ' + span.term : ''));
      const name = span.is === 'leader' && span.term ? 'L t' + span.term : LETTER[span.is];
      if (width > 7 * name.length + 6) make(svg, 'text', { class: 'in ' + span.is, x: (x(Math.max(span.from, now - shown)) + x(end)) / 2, y: y + 14 }, name);
    }
  }
  /** Draws how far each node is behind the longest log. @param {number} y @returns {number} The next free y. */
  function logLanes(y) {
    const visible = function (point) { return point.at >= now - shown; };
    const most = Array.from(logs.values()).flat().filter(visible).reduce(function (most, point) { return Math.max(most, point.longest - point.last); }, 1);
    head(y + 12, 'Entries behind the longest log, up to ' + most);
    y += 18;
    for (const id of Array.from(logs.keys()).sort(function (a, b) { return a - b; })) {
      const points = logs.get(id).filter(visible);
      side(y + 14, 'n' + id, true);
      well(y, LANE);
      for (const [name, index] of points.length ? [['uncommitted', 'commit'], ['missing-entries', 'last']] : []) {
        const path = points.map(function (point) { return 'H' + x(point.at).toFixed(1) + 'V' + (y + LANE - Math.min((point.longest - point[index]) / most, 1) * LANE).toFixed(0); });
        make(svg, 'path', { class: name, d: 'M' + x(points[0].at) + ' ' + (y + LANE) + path.join('') + 'V' + (y + LANE) + 'Z' });
      }
      let since = 0, hasSnapshot = false;
      for (const point of points) {
        hasSnapshot = hasSnapshot || point.hasSnapshot;
        if (point.longest - point.last > most / 4) { since = since || point.at; continue; }
        if (since && point.at - since > 5e5 && x(point.at) + 70 < left + wide + RIGHT) make(svg, 'text', { class: 'tick', x: x(point.at) + 3, y: y + 14 }, hasSnapshot ? 'by snapshot' : 'by entries');
        [since, hasSnapshot] = [0, false];
      }
      y += ROW;
    }
    return y;
  }
  function draw() {
    const width = Math.max(svg.parentElement.clientWidth, 300), isNarrow = width < NARROW;
    shown = Math.min(Math.max(now - begun, 20e6), isNarrow ? NARROW_US : KEPT_US);
    select();
    // Fault names are the longest labels.
    left = Math.max.apply(null, faults.map(function (fault) { return 12 + 7 * fault.kind.length; }).concat(isNarrow ? 52 : 76));
    wide = width - left - RIGHT;
    svg.textContent = '';
    if (leaderTerms.length) side(14, 'leader');
    let y = 40, free = 0;
    for (const leader of leaderTerms) {
      if (leader.at >= now - shown) make(svg, 'path', { class: 'term-start', d: 'M' + x(leader.at) + ' 0v20' });
      // A later label replaces an earlier one that it would cover.
      const next = leaderTerms[leaderTerms.indexOf(leader) + 1];
      if (x(leader.at) >= free && !(next && x(next.at) < x(leader.at) + 48)) {
        make(svg, 'text', { class: 'leader-terms', x: x(leader.at) + 4, y: 14 }, 'n' + leader.node + (leader.term ? ' t' + leader.term : ''));
        free = x(leader.at) + 48;
      }
    }
    const top = y;
    if (samples.length) { throughput(y); y += PLOT + 42; latency(y); y += PLOT + 28; }
    for (const fault of faults) if (samples.length && fault.from >= now - shown) make(svg, 'path', { class: 'rule near', 'data-fault': fault.kind, d: 'M' + x(fault.from) + ' ' + top + 'V' + (y - 28) });
    head(y - 6, 'Nodes');
    for (const id of Array.from(nodes.keys()).sort(function (a, b) { return a - b; })) { lane(y, id, nodes.get(id)); y += ROW; }
    if (logs.size) y = logLanes(y);
    y += 18;
    if (faults.length) head(y - 6, 'Faults');
    for (const kind of Array.from(new Set(faults.map(function (fault) { return fault.kind; }))).sort()) {
      side(y + 12, kind.replace(/_/g, ' '));
      well(y, 16);
      for (const fault of faults) if (fault.kind === kind) block(y + 2, 12, fault.from, Math.min(fault.to, now), { class: 'fault', 'data-fault': kind }, fault.what);
      y += 19;
    }
    make(svg, 'path', { class: 'axis', d: 'M' + left + ' ' + y + 'h' + wide });
    const step = shown < 60e6 ? 10 : 20;
    for (let ago = 0; ago * 1e6 <= shown; ago += step) {
      make(svg, 'text', { class: 'tick mid', x: left + wide - ago * 1e6 / shown * wide, y: y + 18 }, ago ? '−' + ago + ' s' : 'now');
    }
    svg.setAttribute('viewBox', '0 0 ' + width + ' ' + (y + 26));
  }
  return {
    state: onState,
    event: onEvent,
    /** @param {Sample} line */
    sample: function (line) { kept.samples.push(line); },
    /** @param {number} us The time of the latest message. */
    tick: function (us) { begun = begun || us; now = Math.max(now, us); },
    draw: draw,
    /** @param {number} node @returns {LogPoint|undefined} */
    log: function (node) { return (logs.get(node) || []).slice(-1)[0]; },
    /**
     * The results of the last second, or of the latest sample if it is longer. Errors cover the whole
     * chart, whose length is `window_us`.
     */
    load: function () {
      const sum = { rate: 0, p99_us: 0, failed: 0, unknown: 0, runs: false, window_us: Math.min(shown, now - begun) };
      let length = 0;
      for (const sample of samples.slice().reverse()) {
        sum.failed += sample.failed;
        sum.unknown += sample.unknown;
        if (length >= 1e6 || now - sample.mono_us > 2 * sample.length_us + 1e6) continue;
        sum.runs = true;
        sum.rate = (sum.rate * length + sample.ok * 1e6) / (length + sample.length_us);
        sum.p99_us = Math.max(sum.p99_us, sample.p99_us || 0);
        length += sample.length_us;
      }
      return sum;
    },
    /** The time since the start of the run, on the supervisor's clock. @param {number} [us] */
    since: function (us) { return (us || now) - begun; },
  };
}
