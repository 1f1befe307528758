import type { Rule } from '../../rule.ts';
import { nodeAt, onCluster } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const endpointWithoutPort: Rule = {
  id: 'endpoint-without-port',
  component: 'endpoint',
  reads: ['node-state'],
  title: 'The endpoint uses port 443, but the API server listens on 6443',
  why: 'A URL without a port means 443, and no load balancer forwards that port to 6443.',
  settings: [],
  remedy: [`Add \`:6443\` to \`endpoint\` in ${THE_FILE}`, thenApply(), '.'],
  texts: { other: ['dial tcp …:443: connect: connection refused'] },
  find: onCluster(
    (evidence) =>
      evidence.endpoint.port === 443 &&
      nodeAt(evidence, evidence.endpoint.host) !== undefined && {
        evidence: evidence.conditions.flatMap(({ name, message, failure }) =>
          name === 'endpoint' && failure !== undefined ? message : [],
        ),
      },
  ),
};
