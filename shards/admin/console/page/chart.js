// A figure with its recent history. The scale begins at zero; pointing shows an earlier value.
import { element, note } from './dom.js';

const POINTS_MAX = 300;

function shape(tag, attributes) {
  const it = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) it.setAttribute(name, value);
  return it;
}

export class Chart {
  #points = [];
  #pointer = null; // from 0 to 100, like all coordinates
  #figure = element('strong');
  #remark = note('');
  #paths = ['area', 'line', 'cursor'].map(name => shape('path', { class: name }));
  #format;

  constructor(title, tone, format) {
    const svg = shape('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': true });
    svg.append(...this.#paths);
    svg.onpointermove = svg.onpointerleave = event => {
      this.#pointer = event.type === 'pointermove' ? 100 * event.offsetX / svg.clientWidth : null;
      if (this.#points.length > 0) this.#draw();
    };
    this.#format = format;
    this.card = element(`div.card.chart.${tone}`, element('h2', title), this.#figure, this.#remark, svg);
  }

  // NaN leaves a gap.
  add(value, remark) {
    if (!Number.isFinite(this.#points[0]?.value)) this.#points.shift();
    this.#points = [...this.#points, { value, remark, time: new Date() }].slice(-POINTS_MAX);
    this.#draw();
  }

  // The unbroken stretches of the line, as lists of [x, y].
  #stretches(step) {
    const top = Math.max(...this.#points.map(point => point.value || 0)) || 1;
    const stretches = [[]];
    this.#points.forEach(({ value }, i) => {
      if (Number.isFinite(value)) stretches.at(-1).push([i * step, 94 - 78 * value / top]);
      else stretches.push([]);
    });
    return stretches.filter(stretch => stretch.length > 1);
  }

  #draw() {
    const [area, line, cursor] = this.#paths;
    const last = this.#points.length - 1;
    const step = 100 / Math.max(last, 1);
    const stretches = this.#stretches(step);
    const isPointing = this.#pointer !== null;
    const index = isPointing ? Math.min(Math.round(this.#pointer / step), last) : last;
    const { value, remark, time } = this.#points.at(index);
    line.setAttribute('d', stretches.map(it => `M${it.join(' ')}`).join(''));
    area.setAttribute('d', stretches.map(it => `M${it[0][0]},100 ${it.join(' ')}V100`).join(''));
    cursor.setAttribute('d', isPointing ? `M${index * step},8V100` : '');
    this.#figure.textContent = this.#format(value);
    this.#remark.textContent = isPointing ? `at ${time.toLocaleTimeString()}` : remark;
  }
}
