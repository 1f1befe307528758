/** The common Cilium values, and pairs of them, that its chart or its agent refuses, as of Cilium 1.20.6, and routing that leads nowhere. */
import { valueAt } from '../../talos/effective/accessors.ts';
import { badValueProblem, type ValuesContext, type ValuesProblem } from './values-problem.ts';
import { byRule } from '../../reference/rules/rules.ts';

/** Returns a value as text, or `standard` if it is not set. */
type Read = (name: string, standard?: string) => string;
type Conflict = readonly [value: string, isBroken: boolean, predicate: string];

export function conflictProblems({ cluster, kubernetes, values }: ValuesContext): readonly ValuesProblem[] {
  const read: Read = (name, standard = '') => String(valueAt(values, ...name.split('.')) ?? '') || standard;
  const conflicts = [
    ...routingConflicts(read, !kubernetes.kubeProxy),
    ...featureConflicts(read),
    ...invalidValues(read),
  ]
    .filter(([, isBroken]) => isBroken)
    .map(([value, , predicate]) => badValueProblem(value, `${predicate}, so Cilium does not start`))
    .map((problem) => ({ ...problem, certain: 'always' as const }));

  const hasRoutes = [read('autoDirectNodeRoutes'), read('bgpControlPlane.enabled')].includes('true');
  if (read('routingMode') !== 'native' || hasRoutes || cluster.nodes.length === 1) return conflicts;

  const unrouted = {
    ...byRule('cilium-without-routes'),
    value: 'routingMode',
    message:
      '`routingMode` is native, and neither `autoDirectNodeRoutes` nor BGP gives a node routes to the pods of the others',
    hint: 'If the nodes share a subnet, add `autoDirectNodeRoutes: true`. If your routers have those routes, accept this warning.',
  };

  return [...conflicts, unrouted];
}

function routingConflicts(read: Read, lacksProxy: boolean): readonly Conflict[] {
  const isOn = (name: string): boolean => read(name) === 'true';
  const isTunnel = read('routingMode', 'tunnel') === 'tunnel';
  const replacesProxy = read('kubeProxyReplacement', String(lacksProxy)) === 'true';
  const returnsDirectly = replacesProxy && ['dsr', 'hybrid'].includes(read('loadBalancer.mode'));
  const isGeneve = read('tunnelProtocol') === 'geneve';
  const dispatchesGeneve = read('loadBalancer.dsrDispatch') === 'geneve';

  return [
    [
      'loadBalancer.mode',
      returnsDirectly && isTunnel && !(isGeneve && dispatchesGeneve),
      'needs `routingMode: native`, or `geneve` as both `tunnelProtocol` and `loadBalancer.dsrDispatch`',
    ],
    [
      'loadBalancer.dsrDispatch',
      returnsDirectly && !isTunnel && dispatchesGeneve && !isGeneve,
      'needs `tunnelProtocol: geneve`',
    ],
    [
      'installNoConntrackIptablesRules',
      isOn('installNoConntrackIptablesRules') && isTunnel,
      'needs `routingMode: native`',
    ],
    [
      'directRoutingSkipUnreachable',
      isOn('directRoutingSkipUnreachable') && !isOn('autoDirectNodeRoutes'),
      'needs `autoDirectNodeRoutes: true`',
    ],
  ];
}

/** The default of `bpf.masquerade` differs between releases, so only a written value counts. */
function featureConflicts(read: Read): readonly Conflict[] {
  const isOn = (name: string): boolean => read(name) === 'true';
  const isOff = (name: string): boolean => read(name) === 'false';
  const isIpsec = isOn('encryption.enabled') && read('encryption.type', 'ipsec') === 'ipsec';

  return [
    ['hostFirewall.enabled', isOn('hostFirewall.enabled') && isIpsec, 'cannot be combined with IPsec'],
    ['ipMasqAgent.enabled', isOn('ipMasqAgent.enabled') && isOff('bpf.masquerade'), 'needs `bpf.masquerade: true`'],
    [
      'egressGateway.enabled',
      isOn('egressGateway.enabled') && (isOff('bpf.masquerade') || isOff('enableIPv4Masquerade')),
      'needs `bpf.masquerade` and `enableIPv4Masquerade`',
    ],
    [
      'egressGateway.enabled',
      isOn('egressGateway.enabled') && isOn('ciliumEndpointSlice.enabled'),
      'cannot be combined with `ciliumEndpointSlice.enabled`',
    ],
    [
      'enableMasqueradeRouteSource',
      isOn('enableMasqueradeRouteSource') && isOn('bpf.masquerade'),
      'cannot be combined with `bpf.masquerade`',
    ],
    [
      'bpf.tproxy',
      isOn('bpf.tproxy') && read('bpf.datapathMode').startsWith('netkit'),
      'cannot be combined with netkit',
    ],
    [
      'cluster.id',
      read('cluster.id', '0') !== '0' && read('cluster.name', 'default') === 'default',
      'needs a `cluster.name` other than `default`',
    ],
  ];
}

const MAGLEV_TABLE_SIZES = [251, 509, 1021, 2039, 4093, 8191, 16_381, 32_749, 65_521, 131_071];
const CLUSTER_NAME = /^[a-z0-9](?:[-a-z0-9]{0,30}[a-z0-9])?$/;

function invalidValues(read: Read): readonly Conflict[] {
  const highestId = Number(read('clustermesh.maxConnectedClusters', '255'));
  const tableSize = Number(read('maglev.tableSize'));

  return [
    [
      'ipv4.enabled',
      read('ipv4.enabled') === 'false' && read('ipv6.enabled') !== 'true',
      'is false, and `ipv6.enabled` is not true',
    ],
    [
      'maglev.tableSize',
      read('loadBalancer.algorithm') === 'maglev' && tableSize > 0 && !MAGLEV_TABLE_SIZES.includes(tableSize),
      `is not one of ${MAGLEV_TABLE_SIZES.join(', ')}`,
    ],
    [
      'cluster.name',
      !read('cluster.name').includes('${') && !CLUSTER_NAME.test(read('cluster.name', 'default')),
      'is not a name of at most 32 lower-case letters, digits and hyphens',
    ],
    ['cluster.id', Number(read('cluster.id')) > highestId, `is above ${highestId}`],
  ];
}
