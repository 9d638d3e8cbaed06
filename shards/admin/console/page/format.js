// Numbers for people. An unknown one is a dash.
const known = format => value => Number.isFinite(Number(value)) ? format(Number(value)) : '–';
const rounded = value => value.toLocaleString('en', { maximumFractionDigits: value < 100 ? 1 : 0 });

const inUnits = units => known(value => {
  const all = Object.entries(units);
  const [name, factor] = all.findLast(([, least]) => value >= least) ?? all[0];
  return `${rounded(value / factor)} ${name}`;
});

export const count = known(value => Math.round(value).toLocaleString('en'));
export const percent = known(share => `${Math.round(100 * share)}%`);
export const finePercent = known(share => `${rounded(100 * share)}%`);
export const size = inUnits({ B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 });
export const seconds = inUnits({ s: 1, min: 60, h: 3600, d: 86400 });
export const microseconds = inUnits({ µs: 1, ms: 1e3, s: 1e6 });
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${Number(n) === 1 ? one : many}`;
