import { POD_COMPONENTS, type Rule } from '../../rule.ts';
import { blockedInboundPorts, describeService } from '../../facts.ts';
import { onNodes } from '../../search.ts';
import { nodeNames } from '../../../base/node-names.ts';
import { FIREWALL } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

const KUBELET_PORT = 10_250;

export const portBlocked: Rule = {
  id: 'port-blocked',
  component: 'peers',
  follows: ['link'],
  reads: ['connections', 'node-state'],
  title: 'Nodes cannot connect to a port of another node',
  why: 'The node is up, but its ingress firewall, a firewall between the nodes, or port isolation on the switch drops packets to this port.',
  settings: FIREWALL,
  remedy: `Allow the port between the nodes in the switch, the hypervisor's firewall, or the NetworkRuleConfig patches of ${THE_FILE}.`,
  texts: { other: ['dial tcp …:2380: i/o timeout'] },
  find: onNodes((node, evidence) => {
    const blocked = blockedInboundPorts(node, evidence);
    const ports = [...new Set(blocked.map(({ port }) => port))].toSorted((left, right) => left - right);

    return {
      message: `${nodeNames([...new Set(blocked.map(({ from }) => from))])} cannot connect to port ${ports.map(describeService).join(', ')}`,
      // Only the API server calls a kubelet. The same firewall may also drop the pods' tunnel.
      produces: ports.every((port) => port === KUBELET_PORT) ? ['kubelet-unreachable', ...POD_COMPONENTS] : undefined,
      involves: blocked.map(({ from }) => from),
      evidence:
        blocked.length === 0
          ? []
          : [
              ...blocked.map(({ from, port }) => `${from} gets no answer from ${node.name} on port ${port}`),
              ...(node.config?.hasFirewall === true ? [`the config of ${node.name} has an ingress firewall`] : []),
            ],
    };
  }),
};
