// Draws each element `.plot` from the JSON in its attribute `data-plot`, which `chart.rs` and `pictures.rs` write.
// plotly.js reads tags in labels, so every text from the JSON goes through `plain`.
'use strict';

const plain = (text) => text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');
const GRID = '#e6eaef';
const DASHES = ['solid', 'dash', 'dot', 'dashdot'];
// A kind of mark with more lines than this is hidden at first.
const MARKS_SHOWN_MAX = 12;

const number = (value) => Number(value.toPrecision(3)).toLocaleString('en-US', { maximumFractionDigits: 6 });
const time = (ms) => (ms < 1 ? `${number(ms * 1000)} µs` : ms < 1000 ? `${number(ms)} ms` : `${number(ms / 1000)} s`);
const percentile = (inverse) => `p${Number((100 - 100 / inverse).toFixed(Math.max(0, Math.ceil(Math.log10(inverse)) - 1)))}`;

function axis(title, more) {
  return { title: { text: plain(title), standoff: 8 }, gridcolor: GRID, zeroline: false, ...more };
}

// A logarithmic axis with labels at 1, 2 and 5, or at powers of ten only if it is long.
function logarithmic(values, label) {
  const positive = values.filter((value) => value > 0);
  const steps = Math.max(...positive) / Math.min(...positive) > 1000 ? [1] : [1, 2, 5];
  const tickvals = Array.from({ length: 14 }, (_, power) => steps.map((step) => step * 10 ** (power - 4))).flat();
  return { type: 'log', tickvals, ticktext: tickvals.map(label) };
}

function across(plot, xs) {
  const powers = Array.from({ length: 9 }, (_, power) => 10 ** power);
  switch (plot.across) {
    case 'time': return axis('seconds since the warm-up ended', { range: [0, plot.end], ticksuffix: ' s', hoverformat: '.2f' });
    case 'percentile': return axis('percentile', { type: 'log', tickvals: [2, ...powers], ticktext: [2, ...powers].map(percentile) });
    case 'rate': return axis('operations per second', logarithmic(xs, number));
    default: return axis('round', { tickformat: 'd', dtick: Math.ceil(Math.max(...xs) / 12) });
  }
}

// Events are traces on a second y axis from 0 to 1, so that the legend can hide them: bands, or lines with a dot on top.
function marks(plot) {
  return [...new Set(plot.marks.map((mark) => mark.name))].flatMap((name) => {
    const all = plot.marks.filter((mark) => mark.name === name);
    const { colour, opacity } = all[0];
    const visible = opacity || all.length <= MARKS_SHOWN_MAX ? true : 'legendonly';
    const common = { name: plain(name), legendgroup: `mark ${plain(name)}`, yaxis: 'y2', visible };
    const shape = opacity
      ? { x: all.flatMap((m) => [m.from, m.from, m.to, m.to, null]), y: all.flatMap(() => [0, 1, 1, 0, null]),
          mode: 'none', fill: 'toself', fillcolor: colour + Math.round(opacity * 255).toString(16).padStart(2, '0') }
      : { x: all.flatMap((m) => [m.from, m.from, null]), y: all.flatMap(() => [0, 1, null]),
          mode: 'lines', line: { color: colour, width: 1.5, dash: 'dot' } };
    const dots = { x: all.map((m) => m.from), y: all.map(() => 0.98), text: all.map((m) => plain(m.text)), mode: 'markers',
      marker: { color: colour, symbol: 'triangle-down', size: 10, opacity: opacity ? 0 : 1 }, hovertemplate: '%{text}<extra></extra>' };
    return [{ ...common, ...shape, hoverinfo: 'skip' }, { ...common, ...dots, showlegend: false }];
  });
}

function lines(plot) {
  const value = plot.y.endsWith(', ms') ? time : number;
  const traces = plot.lines.map((line) => ({
    name: plain(line.name), x: line.x, y: line.y,
    mode: plot.across === 'rate' || plot.across === 'round' || line.x.length < 3 ? 'lines+markers' : 'lines',
    line: { color: line.colour, dash: DASHES[line.dash % DASHES.length], width: line.dash ? 1.3 : 2 },
    text: line.y.map((y, at) => (y === null ? '' : (plot.across === 'percentile' ? `${percentile(line.x[at])}: ` : '') + value(y))),
    hovertemplate: '%{text}', hoverlabel: { namelength: -1 },
  }));
  const scale = plot.logarithmic ? logarithmic(plot.lines.flatMap((line) => line.y), value) : { rangemode: 'tozero' };
  const xaxis = across(plot, plot.lines.flatMap((line) => line.x));
  const hovermode = plot.across === 'percentile' ? 'closest' : 'x unified';
  return [[...traces, ...marks(plot)], { xaxis, yaxis: axis(plot.y.replace(/, ms$/, ''), scale), hovermode }];
}

// The colour follows the logarithm of the count, or the tail would not be seen.
function heat(plot) {
  const most = Math.max(10, ...plot.counts.map((row) => Math.max(...row)));
  const cells = {
    type: 'heatmap', x: plot.seconds, y: plot.ms, showscale: false, hoverongaps: false, zmin: -0.5, zmax: Math.log10(most),
    z: plot.counts.map((row) => row.map((count) => (count ? Math.log10(count) : null))),
    text: plot.counts.map((row, at) => row.map((count) => `${count.toLocaleString('en-US')} took ${time(plot.ms[at])} to ${time(plot.ms[at + 1])}`)),
    colorscale: [[0, '#ffffff'], [0.65, plot.colour], [1, '#101820']], hovertemplate: '%{x}: %{text}<extra></extra>',
  };
  return [[cells, ...marks(plot)], { xaxis: across(plot, []), yaxis: axis('latency', logarithmic(plot.ms, time)) }];
}

function bars(plot) {
  const traces = plot.parts.map((part) => ({
    type: 'bar', orientation: 'h', name: plain(part.name), y: plot.bars.map(plain), x: part.ms.map((ms) => Math.max(ms, 0)),
    text: part.ms.map(time), textposition: 'inside', insidetextanchor: 'middle', textangle: 0, hoverlabel: { namelength: -1 },
    marker: { color: part.colour, line: { color: '#fff', width: 1 } }, hovertemplate: '%{text}',
  }));
  return [traces, {
    barmode: 'stack', barnorm: 'percent', uniformtext: { mode: 'hide', minsize: 11 }, margin: { l: 0, r: 16, t: 8, b: 40 },
    xaxis: { ticksuffix: '%', gridcolor: GRID, fixedrange: true, range: [0, 100] }, yaxis: { autorange: 'reversed', automargin: true, fixedrange: true },
  }];
}

// Zooming one plot over time zooms the others of its section.
function share(element, section) {
  section.push(element);
  element.on('plotly_relayout', () => {
    const range = element.layout.xaxis.range;
    for (const other of section.filter((it) => String(it.layout.xaxis.range) !== String(range))) {
      Plotly.relayout(other, { 'xaxis.range': [...range] });
    }
  });
}

(async () => {
  let section = [];
  for (const element of document.querySelectorAll('h2, .plot')) {
    if (!element.dataset.plot) {
      section = [];
      continue;
    }
    const plot = JSON.parse(element.dataset.plot);
    const [traces, own] = { lines, heat, bars }[plot.kind](plot);
    const layout = {
      font: { family: getComputedStyle(document.body).fontFamily, size: 12, color: '#1c2430' },
      margin: { l: 72, r: 16, t: 8, b: 44 }, showlegend: true,
      legend: { orientation: 'h', x: 0, y: 1.01, yanchor: 'bottom', traceorder: 'normal' },
      yaxis2: { overlaying: 'y', range: [0, 1], visible: false, fixedrange: true }, ...own,
    };
    layout.yaxis.fixedrange ||= plot.across === 'time';
    await Plotly.newPlot(element, traces, layout, { responsive: true, displayModeBar: false, doubleClick: 'reset' });
    if (plot.across === 'time') share(element, section);
  }
  document.body.dataset.drawn = 'yes';
})();
