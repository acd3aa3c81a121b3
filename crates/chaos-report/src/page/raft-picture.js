'use strict';
/**
 * The cluster diagram: the nodes in a circle, and the messages on their links. It is a function of a recording and
 * a time. The dashboard and the report both use it. Times are in microseconds.
 *
 * @typedef {{node: number, mode: string, term: number, timeout_us?: ?number}} PictureNode
 * @typedef {{at: number, nodes: PictureNode[], cuts?: number[][]}} Frame
 * @typedef {{mono_us: number, node: number, kind: string, from: number, to: number, term: number, index: number}} MessageLine
 * @typedef {{line: MessageLine, sent: number, arrived: ?number, reason: ?string}} Message
 * @typedef {{frames: Frame[], messages: Message[]}} Recording
 * @typedef {{x: number, y: number}} Point
 */

/** A message's travel time, if its arrival is unknown. */
const TRAVEL_US = 800000;

/**
 * Records a sender's line as a message. A recipient's line completes the latest match in flight.
 * @param {Recording} recording @param {MessageLine} line @param {?string} reason Why the sender rejected the vote request.
 */
function recordMessage(recording, line, reason) {
  if (line.node === line.from) {
    recording.messages.push({ line: line, sent: line.mono_us, arrived: null, reason: reason });
    return;
  }
  const message = recording.messages.findLast(function (other) {
    const isEqual = ['kind', 'from', 'to', 'term', 'index'].every(function (field) { return other.line[field] === line[field]; });
    return isEqual && other.arrived === null && other.sent <= line.mono_us;
  });
  if (message) message.arrived = line.mono_us;
}

/**
 * @template {Frame} F
 * @param {{frames: F[]}} recording @param {number} at @returns {F|undefined}
 */
function frameAt(recording, at) {
  return recording.frames.findLast(function (frame) { return frame.at <= at; }) || recording.frames[0];
}

/** @param {Frame} frame @param {number} from @param {number} to */
function isCut(frame, from, to) {
  return (frame.cuts || []).some(function (cut) { return cut[0] === from && cut[1] === to; });
}

/**
 * @param {SVGSVGElement} svg
 * @param {Recording} recording
 * @param {(message: Message) => ?number} arrivalOf When a message arrives. `null` if it is dropped.
 * @returns {(time: number) => void} Draws the diagram at a given time.
 */
function raftPicture(svg, recording, arrivalOf) {
  const WIDTH = 480, HEIGHT = 420;
  /** The offset of each direction from a link's centre line. */
  const LANE = 13;
  /** A full ring is the longest election timeout in slow motion. */
  const RING_US = 16e6;
  const DROP_SHOWN_US = 900000, REASON_SHOWN_US = 5e6;
  /** The class and the label of each message type. */
  const LOOKS = {
    pre_vote_request: ['ask', 'PreVote'], pre_vote: ['yes', 'would vote'], pre_vote_refused: ['no', 'rejected'],
    vote_request: ['ask', 'RequestVote'], vote: ['yes', 'granted'], vote_refused: ['no', 'rejected'],
    append: ['entries', 'AppendEntries'], append_accepted: ['stored', 'stored'], append_refused: ['no', 'mismatch'],
    heartbeat: ['entries', '♥'], heartbeat_answer: ['stored', '♥'],
  };

  /** @param {Element} parent @param {string} name @param {object} attributes @param {string} [text] */
  function add(parent, name, attributes, text) {
    const element = document.createElementNS(svg.namespaceURI, name);
    for (const key in attributes) element.setAttribute(key, attributes[key]);
    if (text) element.textContent = text;
    return parent.appendChild(element);
  }
  /** @param {Point} point */
  function moveTo(point) { return 'translate(' + point.x.toFixed(1) + ' ' + point.y.toFixed(1) + ')'; }

  /** The first node is at the top. The circle is stretched to fill the picture. @param {PictureNode[]} nodes */
  function places(nodes) {
    const angles = nodes.map(function (_, position) { return 2 * Math.PI * position / nodes.length; });
    const right = Math.max(0.5, ...angles.map(Math.sin));
    const bottom = Math.max(0.5, ...angles.map(function (angle) { return -Math.cos(angle); }));
    return new Map(nodes.map(function (member, position) {
      const x = WIDTH / 2 + 165 * Math.sin(angles[position]) / right;
      const y = 98 + 224 * (1 - Math.cos(angles[position])) / (1 + bottom);
      return [member.node, { x: x, y: y }];
    }));
  }

  /**
   * A point on the lane from one node to another.
   * @param {Point} from @param {Point} to @param {number} radius @param {number} part From 0 to 1. @returns {Point}
   */
  function onLane(from, to, radius, part) {
    const length = Math.hypot(to.x - from.x, to.y - from.y);
    const dx = (to.x - from.x) / length;
    const dy = (to.y - from.y) / length;
    const along = radius + part * (length - 2 * radius);
    return { x: from.x + dx * along - dy * LANE, y: from.y + dy * along + dx * LANE };
  }

  /** @param {Frame} frame @param {Map<number, Point>} points @param {number} radius */
  function drawLinks(frame, points, radius) {
    for (const [from, start] of points) {
      for (const [to, end] of points) {
        if (from === to) continue;
        const first = onLane(start, end, radius - 4, 0);
        const last = onLane(start, end, radius - 4, 1);
        const look = isCut(frame, from, to) ? { class: 'link cut', 'data-fault': 'partition' } : { class: 'link' };
        add(svg, 'line', { ...look, x1: first.x, y1: first.y, x2: last.x, y2: last.y });
      }
    }
  }

  /** @param {PictureNode} node @param {Point} point @param {number} radius @param {number} at */
  function drawNode(node, point, radius, at) {
    const group = add(svg, 'g', { class: 'node is-' + node.mode, transform: moveTo(point) });
    add(group, 'circle', { class: 'body', r: radius - 8 });
    if (node.timeout_us) {
      const left = Math.min(Math.max((node.timeout_us - at) / RING_US, 0), 1);
      add(group, 'circle', { class: 'track', r: radius - 3 });
      add(group, 'circle', { class: 'timer', r: radius - 3, pathLength: 1, 'stroke-dasharray': left + ' 1', transform: 'rotate(-90)' });
    }
    add(group, 'text', { class: 'name', y: -9 }, 'n' + node.node);
    add(group, 'text', { y: 7 }, node.mode);
    if (node.term) add(group, 'text', { y: 22 }, 'term ' + node.term);
  }

  /** @param {Message} message @param {Map<number, Point>} points @param {number} radius @param {number} at */
  function drawMessage(message, points, radius, at) {
    const { kind, from, to, term } = message.line;
    const arrival = arrivalOf(message);
    const dropsAt = message.sent + TRAVEL_US / 2;
    const endsAt = arrival === null ? dropsAt + DROP_SHOWN_US : arrival;
    if (endsAt <= at || !LOOKS[kind]) return;
    const isDropped = arrival === null && dropsAt <= at;
    const travel = arrival === null ? TRAVEL_US : arrival - message.sent;
    const part = isDropped ? 0.5 : (at - message.sent) / travel;
    const [look, label] = LOOKS[kind];
    const group = add(svg, 'g', {
      class: 'message ' + look + (isDropped ? ' dropped' : ''),
      transform: moveTo(onLane(points.get(from), points.get(to), radius, part)),
      'data-message': [kind, from, to, term].join(' '),
    });
    const width = 16 + 7.5 * label.length;
    add(group, 'rect', { x: -width / 2, y: -11, width: width, height: 22, rx: 11 });
    add(group, 'text', { y: 4.5 }, label);
    if (isDropped) add(group, 'path', { d: 'M-10-10L10 10M10-10L-10 10' });
  }

  /** Shows why a node rejected a vote request. @param {Message} message @param {Point} point @param {number} radius */
  function drawReason(message, point, radius) {
    const width = Math.max(150, 18 + 7.2 * message.reason.length);
    const x = Math.min(Math.max(point.x, width / 2 + 2), WIDTH - width / 2 - 2);
    const y = point.y + (point.y < HEIGHT / 2 ? -1 : 1) * (radius + 24);
    const group = add(svg, 'g', { class: 'reason', transform: moveTo({ x: x, y: y }) });
    add(group, 'rect', { x: -width / 2, y: -20, width: width, height: 40, rx: 8 });
    add(group, 'text', { y: -4 }, 'rejects n' + message.line.to + ', because ');
    add(group, 'text', { class: 'name', y: 12 }, message.reason);
  }

  svg.setAttribute('viewBox', '0 0 ' + WIDTH + ' ' + HEIGHT);
  return function (at) {
    const frame = frameAt(recording, at);
    svg.replaceChildren();
    if (!frame) return;
    const points = places(frame.nodes);
    const radius = frame.nodes.length <= 6 ? 50 : 42;
    drawLinks(frame, points, radius);
    for (const node of frame.nodes) drawNode(node, points.get(node.node), radius, at);

    const sent = recording.messages.filter(function (message) {
      return message.sent <= at && points.has(message.line.from) && points.has(message.line.to);
    });
    for (const message of sent) drawMessage(message, points, radius, at);
    for (const [node, point] of points) {
      const response = sent.findLast(function (message) { return message.line.from === node && /vote(_refused)?$/.test(message.line.kind); });
      if (!response || !response.reason || response.sent + REASON_SHOWN_US <= at) continue;
      // When the candidate has given up, the reason may no longer be true.
      const isCampaigning = frame.nodes.some(function (member) { return member.node === response.line.to && member.mode === 'candidate'; });
      if (isCampaigning) drawReason(response, point, radius);
    }
  };
}
