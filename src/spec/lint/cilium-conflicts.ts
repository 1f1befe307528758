/** The common pairs of Cilium values that its chart or its agent refuses, as of Cilium 1.20.6, and routing that leads nowhere. */
import { valueAt } from '../../talos/effective/accessors.ts';
import { badValueProblem, type ValuesContext, type ValuesProblem } from './values-problem.ts';
import { byRule } from '../../reference/rules/rules.ts';

/** Returns a value as text, or `standard` if it is not set. */
type Read = (name: string, standard?: string) => string;
type Conflict = readonly [value: string, isBroken: boolean, predicate: string];

export function conflictProblems({ cluster, kubernetes, values }: ValuesContext): readonly ValuesProblem[] {
  const read: Read = (name, standard = '') => String(valueAt(values, ...name.split('.')) ?? '') || standard;
  const conflicts = [...routingConflicts(read, !kubernetes.kubeProxy), ...featureConflicts(read)]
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
