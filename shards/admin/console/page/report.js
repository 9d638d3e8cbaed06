// The text of INFO, CLUSTER STATUS or CLUSTER FIGURES (docs/info.md).
function cut(text, separator) {
  const [name, ...rest] = text.split(separator);
  return [name, rest.join(separator)];
}

const typed = ([name, value]) => [name, /^-?\d+(\.\d+)?$/.test(value) ? Number(value) : value];

// "a=1,b=2" as [name, text] pairs.
export const pairs = (text, separator) => text.split(separator).map(pair => cut(pair, '='));

// Each line is a property. rows(/core(\d+)/) gives the fields of each line with such a name, and the
// pattern's group as `id`.
export function parse(text) {
  const lines = text.split('\r\n').map(line => cut(line, ':'));
  const rows = pattern => lines.flatMap(([name, fields]) => {
    const match = pattern.exec(name);
    return match?.[0] === name ? { id: match[1], ...Object.fromEntries(pairs(fields, ',').map(typed)) } : [];
  });
  return { ...Object.fromEntries(lines.map(typed)), rows };
}

export const sum = (rows, field) => rows.reduce((total, row) => total + row[field], 0);
