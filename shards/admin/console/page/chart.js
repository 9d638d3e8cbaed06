// A figure with its recent history. The scale begins at zero; pointing shows an earlier value.
import { element, note } from './dom.js';

const SPAN_MIN_MS = 30000;
const ROUND_TOPS = [1, 2, 3, 4, 6, 8, 10]; // their halves are round, too

const clock = time => new Date(time).toLocaleTimeString('en', { hourCycle: 'h23' });

function shape(tag, attributes) {
  const it = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) it.setAttribute(name, value);
  return it;
}

// A round number that is at least `value`, in the unit in which `format` shows it.
function roundUp(value, format) {
  const unit = format.factorOf?.(value) ?? 1;
  const scale = unit * 10 ** Math.floor(Math.log10(value / unit));
  const top = scale * (ROUND_TOPS.find(it => it * scale >= value) ?? 10);
  const nextUnit = format.factorOf?.(1.024 * top);
  return nextUnit > unit && nextUnit >= value ? nextUnit : top; // 1 MiB rather than 1,000 KiB
}

export class Chart {
  #points = [];
  #pointer = null; // from 0 to 100, like all coordinates
  #figure = element('strong');
  #remark = note('');
  #values = element('div.axis.values');
  #times = element('div.axis.times');
  #paths = ['area', 'line', 'cursor'].map(name => shape('path', { class: name }));
  #options;

  // The axis reaches at least `leastTop`. `tick` formats its labels, if `format` is too wide for that.
  constructor({ title, tone, format, tick = format, leastTop = 2 }) {
    const svg = shape('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': true });
    svg.append(shape('path', { class: 'grid', d: 'M0,0H100M0,50H100M0,100H100' }), ...this.#paths);
    svg.onpointermove = svg.onpointerleave = event => {
      this.#pointer = event.type === 'pointermove' ? 100 * event.offsetX / svg.clientWidth : null;
      if (this.#points.length > 0) this.#draw();
    };
    this.#options = { format, tick, leastTop };
    this.card = element(`div.card.chart.${tone}`, element('h2', title), this.#figure, this.#remark,
      element('div.plot', this.#values, svg, this.#times));
  }

  // Each point has a `time`, a `value` and a `remark`. A value that is no number leaves a gap.
  show(points) {
    this.#points = points;
    this.#draw();
  }

  // The unbroken stretches of the line, as lists of [x, y].
  #stretches(xOf, top) {
    const stretches = [[]];
    for (const { time, value } of this.#points) {
      if (Number.isFinite(value)) stretches.at(-1).push([xOf(time), 100 - 100 * value / top]);
      else stretches.push([]);
    }
    return stretches.filter(stretch => stretch.length > 0);
  }

  #draw() {
    const [area, line, cursor] = this.#paths;
    const { format, tick, leastTop } = this.#options;
    const last = this.#points.at(-1);
    const span = Math.max(last.time - this.#points[0].time, SPAN_MIN_MS);
    const xOf = time => 100 - 100 * (last.time - time) / span;
    const top = roundUp(Math.max(leastTop, ...this.#points.map(point => point.value || 0)), tick);
    const stretches = this.#stretches(xOf, top);
    const isPointing = this.#pointer !== null;
    const distance = point => Math.abs(xOf(point.time) - this.#pointer);
    const shown = isPointing ? this.#points.reduce((a, b) => distance(b) < distance(a) ? b : a) : last;
    line.setAttribute('d', stretches.map(it => `M${it.join(' ')}h0`).join(''));
    area.setAttribute('d', stretches.map(it => `M${it[0][0]},100 ${it.join(' ')}V100`).join(''));
    cursor.setAttribute('d', isPointing ? `M${xOf(shown.time)},0V100` : '');
    this.#values.replaceChildren(...[tick(top), tick(top / 2), '0'].map(text => element('span', text)));
    this.#times.replaceChildren(...[span, span / 2, 0].map(age => element('span', clock(last.time - age))));
    this.#figure.textContent = format(shown.value);
    this.#remark.textContent = this.#remark.title = isPointing ? `at ${clock(shown.time)}` : shown.remark;
  }
}
