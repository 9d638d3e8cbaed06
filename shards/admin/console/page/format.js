// Numbers for people. An unknown one is a dash.
const known = format => value => Number.isFinite(Number(value)) ? format(Number(value)) : '–';
const rounded = value => value.toLocaleString('en', { maximumFractionDigits: value < 100 ? 1 : 0 });

// `factorOf` tells the unit in which a value is shown.
function inUnits(units) {
  const all = Object.entries(units);
  const unitOf = value => all.findLast(([, least]) => value >= least) ?? all[0];
  const format = known(value => `${rounded(value / unitOf(value)[1])} ${unitOf(value)[0]}`);
  return Object.assign(format, { factorOf: value => unitOf(value)[1] });
}

export const count = known(value => Math.round(value).toLocaleString('en'));
export const perSecond = known(value => value < 10 ? rounded(value) : count(value));
export const compact = known(value => value.toLocaleString('en', { notation: 'compact' }));
export const percent = known(share => `${Math.round(100 * share)}%`);
export const finePercent = known(share => `${rounded(100 * share)}%`);
export const size = inUnits({ B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 });
export const seconds = inUnits({ s: 1, min: 60, h: 3600, d: 86400 });
export const microseconds = inUnits({ µs: 1, ms: 1e3, s: 1e6 });
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${Number(n) === 1 ? one : many}`;
