// One command on all nodes, by CLUSTER EACH.
import { call, pipeline } from './api.js';
import { element } from './dom.js';
import { nodeNames } from './overview.js';

// Returns the `answers` as { node, reply }, and the `gaps` as { node, error }. If only this node is asked, its name
// is empty, and a gap without a node may say why.
export async function askEach(words) {
  const names = await nodeNames();
  const askOwn = async gaps => ({ answers: [{ node: '', reply: await call(words) }], gaps });
  if (names.length === 1) return askOwn([]);
  const [pairs] = await pipeline([['CLUSTER', 'EACH', ...words]]);
  if (pairs instanceof Error) return askOwn([{ error: pairs }]);
  // A spread cache has no failed node in its map.
  const gone = names.filter(name => !pairs.some(([node]) => node === name));
  return {
    answers: pairs.filter(([, reply]) => !(reply instanceof Error)).map(([node, reply]) => ({ node, reply })),
    gaps: [...pairs.filter(([, reply]) => reply instanceof Error), ...gone.map(node => [node, new Error('the node is down')])]
      .map(([node, error]) => ({ node, error })),
  };
}

const subjectOf = node => node === undefined ? 'Only one node is shown' : `${node || 'This node'} is left out`;

export const gapNotes = gaps => gaps.map(({ node, error }) =>
  element('p.gap', `${subjectOf(node)}: ${error.message.replace(/^ERR /, '')}.`));
