'use strict';
/**
 * The view of the slow motion: each node with its timer and its last entries, and the writes of the page.
 *
 * @typedef {{node: number, term: number, leads: boolean, is_apart: boolean, timer_ms: ?number, commit: number,
 *   entries: {index: number, term: number, name: string}[]}} SlowNode
 * @typedef {{news: string, can_write: boolean, nodes: SlowNode[],
 *   writes: {name: string, stages: boolean[], text: string}[]}} Slow
 *
 * @param {Slow} slow
 * @param {{node: number, text: string}[]} roles
 */
function drawSlowMotion(slow, roles) {
  const STAGES = ['appended', 'replicated', 'committed', 'acknowledged'];
  /** A full ring is the longest election timeout. */
  const RING_MS = 16000;
  const NAME_PX = 150, ENTRY_PX = 54;
  /** @param {string} name @param {string} classes @param {...(Node|string)} children */
  function make(name, classes, ...children) {
    const node = document.createElement(name);
    node.className = classes;
    node.append(...children);
    return node;
  }
  const logs = document.getElementById('logs');
  const last = Math.max(1, ...slow.nodes.flatMap(function (it) { return it.entries.map(function (entry) { return entry.index; }); }));
  const room = Math.min(Math.max(Math.floor((logs.clientWidth - NAME_PX) / ENTRY_PX), 3), 10);
  const indexes = Array.from({ length: room }, function (_, place) { return Math.max(last - room, 0) + place + 1; });
  const rows = slow.nodes.map(function (it) {
    const role = (roles.find(function (row) { return row.node === it.node; }) || { text: '' }).text;
    const ring = make('div', 'ring', make('b', it.leads ? 'leads' : '', 'n' + it.node));
    ring.style.setProperty('--left', String(Math.min((it.timer_ms || 0) / RING_MS, 1)));
    const timer = it.timer_ms === null ? '' : 'timer ' + (it.timer_ms / 1e3).toFixed(0) + ' s';
    const about = make('div', 'about', make('b', '', role), make('small', '', it.term ? 'term ' + it.term : ''), make('small', '', timer));
    const cells = indexes.map(function (index) {
      const entry = it.entries.find(function (entry) { return entry.index === index; });
      if (!entry) return make('div', 'cell');
      return make('div', 'cell entry k' + entry.term % 5 + (index <= it.commit ? ' committed' : ''), make('b', '', entry.name), make('small', '', 'term ' + entry.term));
    });
    return make('div', it.is_apart ? 'log apart' : 'log', make('div', 'who', ring, about), ...cells);
  });
  const header = make('div', 'log', make('small', 'who', 'entry'), ...indexes.map(function (index) { return make('small', 'index', String(index)); }));
  logs.replaceChildren(header, ...rows);
  document.querySelector('#writes tbody').replaceChildren(...slow.writes.map(function (it) {
    const stages = STAGES.map(function (name, place) { return make('span', it.stages[place] ? 'mark pass' : 'mark not-yet', name); });
    return make('tr', '', make('th', '', it.name), make('td', '', ...stages, make('div', '', it.text)));
  }));
}
