import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { NAME_SERVERS } from '../settings.ts';

const SOURCES: Readonly<Record<string, string>> = {
  configuration: 'the machine config',
  operator: 'DHCP',
  default: "Talos's defaults",
};

export const dnsFails: Rule = {
  id: 'dns-fails',
  component: 'dns',
  follows: ['link', 'gateway'],
  reads: ['node-state'],
  fails: 'status',
  title: 'The node cannot reach any name server',
  why: "Image pulls and time sync need DNS. CoreDNS forwards to the node's resolver, so pods cannot resolve external names either.",
  settings: NAME_SERVERS,
  remedy: [
    'Check that the node reaches its name servers on port 53, or set other `network.nameservers`',
    thenApply(' and run '),
    '.',
  ],
  texts: {
    talos: ['lookup … server misbehaving', 'lookup … i/o timeout', 'error serving dns request … i/o timeout'],
  },
  find: onNodes(
    ({ dnsError, resolvers }) =>
      Boolean(dnsError) && {
        severity: resolvers?.layer === 'default' ? 'warning' : 'error',
        evidence: [
          `a test query failed: ${dnsError}`,
          ...(resolvers === undefined
            ? []
            : [`name servers: ${resolvers.servers.join(', ')}, from ${SOURCES[resolvers.layer] ?? resolvers.layer}`]),
        ],
      },
  ),
};
