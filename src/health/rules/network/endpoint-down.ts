import type { Rule } from '../../rule.ts';
import { namesOf, onCluster, planesOf } from '../../search.ts';

export const endpointDown: Rule = {
  id: 'endpoint-down',
  part: 'endpoint',
  reads: ['observation'],
  title: 'The endpoint does not answer',
  why: 'An API server is ready, but clients and joining nodes do not reach it at the address in `endpoint`.',
  remedy:
    'Check who answers at that address: a load balancer must know the control planes, and no other machine may have the VIP.',
  follows: ['machine', 'link', 'etcd', 'control-plane', 'api', 'endpoint'],
  normalDuring: ['boot', 'run'],
  restates: ['endpoint'],
  find: onCluster((evidence) => {
    const { message = '' } = evidence.conditions.find(({ name }) => name === 'endpoint') ?? {};
    const isVip = evidence.endpoint.host === evidence.vip;
    return (
      message.includes('does not answer on') && {
        // A name or a load balancer may be out of reach only from this computer. The VIP lies beside a node that does answer.
        severity: isVip || message.includes('ECONNREFUSED') ? 'error' : 'warning',
        fails: isVip ? 'run' : 'status',
        mayPass: isVip,
        involves: namesOf(planesOf(evidence)),
        evidence: [message],
      }
    );
  }),
};
