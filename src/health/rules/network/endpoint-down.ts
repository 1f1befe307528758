import type { Rule, Detection } from '../../rule.ts';
import { namesOf, nodeAt, onCluster, controlPlaneEvidence } from '../../search.ts';
import type { ClientFailure } from '../../condition.ts';
import { thenApply } from '../../remedy.ts';
import { FIREWALL } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

const FAILURE_TEXTS: Partial<Record<ClientFailure, Pick<Detection, 'message' | 'remedy'>>> = {
  unresolved: {
    message: "This computer cannot resolve the endpoint's name",
    remedy: `Add a DNS record for the endpoint, or correct \`endpoint\` in ${THE_FILE}.`,
  },
  name: {
    message: "The certificate at the endpoint lacks the endpoint's name",
    remedy: [`Add the name to \`certSANs\` in ${THE_FILE}`, thenApply(), '.'],
  },
  certificate: {
    message: 'The endpoint does not present a valid certificate for this cluster',
    remedy:
      "Check that the endpoint's address leads to this cluster, and that a load balancer passes TCP through instead of terminating TLS.",
  },
  answer: { message: 'The endpoint returns an error' },
};

export const endpointDown: Rule = {
  id: 'endpoint-down',
  component: 'endpoint',
  reads: ['observation'],
  title: 'The endpoint is unreachable',
  why: 'An API server is ready, but clients and joining nodes cannot reach it at the address in `endpoint`.',
  settings: FIREWALL,
  remedy:
    'Check which machine has that address. A load balancer must forward to the control planes, and no other machine may have the VIP.',
  follows: ['machine', 'link', 'etcd', 'control-plane', 'api', 'endpoint'],
  normalDuring: ['boot', 'run', 'restart'],
  find: onCluster((evidence) => {
    const { message = '', failure } = evidence.conditions.find(({ name }) => name === 'endpoint') ?? {};
    if (failure === undefined) return false;

    const isVip = evidence.endpoint.host === evidence.vip;
    const holder = isVip ? nodeAt(evidence, evidence.endpoint.host) : undefined;
    const isTaken = holder?.facts.apiServer?.isReady === true && (failure === 'refused' || failure === 'certificate');

    return {
      ...FAILURE_TEXTS[failure],
      // No setting of a node has a part in this computer's DNS.
      ...(failure === 'unresolved' && { settings: [], normalDuring: ['boot', 'run'] }),
      ...(isTaken && {
        message: 'Another machine or a firewall answers for the VIP',
        remedy: `Look the VIP up with \`arp -a\`. If its MAC is not that of ${holder.name}, give that machine another address. Otherwise check the endpoint's port and the firewalls.`,
      }),
      // Silence from a DNS name or load balancer is only a warning, since other computers may reach it. A silent VIP is an error, since it is
      // on the same network as a reachable node.
      severity: isVip || (failure !== 'silent' && failure !== 'unresolved') ? 'error' : 'warning',
      fails: isVip ? 'run' : 'status',
      mayPass: isVip,
      involves: namesOf(controlPlaneEvidence(evidence)),
      evidence: [
        message,
        ...(isTaken ? [`${holder.name} has the VIP, and its API server answers at its own address`] : []),
      ],
    };
  }),
};
