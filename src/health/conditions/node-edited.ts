/** Node objects match their machine configs and have no manual edits, which would not last. */
import { counted } from '../../base/plural.ts';
import { compareNodeKeys, readNodeKeys } from '../../observe/facts/node-keys.ts';
import { wantedIp } from '../../spec/model.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { failed, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askEach } from '../every-node.ts';
import { describeDrift } from '../node-drift-text.ts';
import { undecided, unreachableNames } from '../combined-verdict.ts';

export const nodeEdited: HealthCheck = {
  name: 'node-edited',
  title: 'labels, annotations and taints match the machine configs',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const nodes = await session.nodes({ signal: input.signal });
      const answers = await askEach(input, input.nodes, async ({ spec, session: machine }) => {
        const node =
          nodes.find(({ name }) => name === spec.name) ??
          nodes.find(({ internalIps }) => internalIps.includes(wantedIp(spec) ?? ''));
        if (node === undefined) return [];
        const drifts = compareNodeKeys(spec, await readNodeKeys(machine, { signal: input.signal }), node);
        return drifts.map((drift) => ({ ...describeDrift(input.cluster, spec, drift), node: spec.name }));
      });
      const unasked = answers.flatMap((answer) =>
        answer.kind === 'unasked' && answer.node.kind === 'open' ? [`${answer.node.spec.name}: ${answer.why}`] : [],
      );
      if (unasked[0] !== undefined) return failed(unasked[0], unasked);

      const texts = answers.flatMap((answer) => (answer.kind === 'asked' ? answer.value : []));
      const [first] = texts;

      // A manual edit breaks nothing, so it fails no run.
      if (first !== undefined)
        return {
          ...waiting(
            texts.length === 1 ? first.message : `${first.message} (and ${texts.length - 1} more)`,
            texts.map(({ message, hint }) => `${message}. ${hint}`),
          ),
          nodes: [...new Set(texts.map(({ node }) => node))],
        };

      const silent = unreachableNames(input.nodes);
      if (silent.length > 0) return undecided(silent, input.nodes.length, []);

      return succeeded(counted(nodes.length, 'node'));
    }),
};
