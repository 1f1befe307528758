/** Names the NodePorts that a plan's firewall cuts off. The pod probe cannot notice that, since it tests Services from inside. */
import { messageOf } from '../../base/errors.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { visibleText } from '../../base/visible-text.ts';
import { namespacedName } from '../../kubernetes/kinds/fields.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { SERVICES, type Service } from '../../kubernetes/kinds/services.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { contains, parseCidr } from '../../spec/ip.ts';
import type { EffectiveFirewall } from '../../talos/effective/firewall.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { firewallChange } from './closed-ports.ts';
import { cniWants } from '../../spec/bootstrap/roles.ts';
import type { Cluster } from '../../spec/model.ts';

interface NodePort {
  /** `NAMESPACE/NAME` */
  readonly service: string;
  readonly protocol: string;
  readonly port: number;
}

const EVERYWHERE = '0.0.0.0/0';

/** Reads the Services only if the plan changes the firewall of a running node. */
export async function findCutNodePorts(
  { tools }: RunDeps,
  { steps }: Plan,
  signal: AbortSignal,
  input: PlanInput,
): Promise<readonly Finding[]> {
  const changes = input.cluster.nodes.flatMap((node) => {
    const { before, after, steps: sending } = firewallChange({ input, steps: [...steps] }, node);
    return before && after && sending.length > 0 ? { node: node.name, before, after } : [];
  });
  const server = tools.kubernetes?.()?.objects;
  if (changes.length === 0 || server === undefined) return [];

  let ports: readonly NodePort[];
  try {
    ports = (await listKind(server, SERVICES, { signal })).flatMap(nodePortsOf);
  } catch (reason) {
    signal.throwIfAborted();
    return [
      {
        ...byRule('node-port-closed'),
        message: `the firewall may close NodePorts: the Services cannot be listed (${messageOf(reason)})`,
      },
    ];
  }

  const isBypassed = bypassesFirewall(input.cluster);
  const cuts = changes.map(({ node, before, after }) => {
    const texts = ports
      .filter((port) => losesClients(port, before, after))
      .map((port) => (isBypassed ? nameOf(port) : describe(port, after)));

    return { node, closed: texts.join(', ') };
  });

  return [...groupBy(cuts, ({ closed }) => closed)]
    .filter(([closed]) => closed !== '')
    .map(([closed, alike]) => (isBypassed ? staysOpen : getsClosed)(nodeNames(alike.map(({ node }) => node)), closed));
}

/** Cilium answers on the link itself, before Talos' nftables rules see the packet. */
function bypassesFirewall({ network: { cni, kubeProxy } }: Cluster): boolean {
  const { product = 'cilium', values } = cniWants(cni) ?? {};

  return (
    cni.kind !== 'flannel' &&
    product === 'cilium' &&
    (!kubeProxy || String(values?.['kubeProxyReplacement']) === 'true')
  );
}

function getsClosed(nodes: string, ports: string): Finding {
  return {
    ...byRule('node-port-closed'),
    message: `the firewall of ${nodes} closes NodePorts that Services use: ${ports}`,
    hint: 'To keep them open, add a NetworkRuleConfig with these ports and the subnets of their clients.',
  };
}

function staysOpen(nodes: string, ports: string): Finding {
  return {
    ...byRule('node-port-stays-open'),
    message: `the firewall of ${nodes} does not close these NodePorts, because Cilium serves them before the firewall sees a packet: ${ports}`,
    hint: 'To close one, make its Service a ClusterIP, or give a LoadBalancer `allocateLoadBalancerNodePorts: false`. To limit its clients, set `loadBalancerSourceRanges` and the Cilium value `bpf.lbSourceRangeAllTypes: true`.',
  };
}

function nodePortsOf(service: Service): readonly NodePort[] {
  const name = visibleText(namespacedName(service));

  return service.spec.ports.flatMap(({ nodePort, protocol }) =>
    nodePort === undefined ? [] : { service: name, protocol: protocol.toLowerCase(), port: nodePort },
  );
}

function nameOf({ port, protocol, service }: NodePort): string {
  return `${port}/${protocol} of ${service}`;
}

function describe(port: NodePort, firewall: EffectiveFirewall): string {
  const left = clientsOf(port, firewall);
  return `${nameOf(port)}${left.length === 0 ? '' : ` (still open for ${left.join(' and ')})`}`;
}

function losesClients(port: NodePort, before: EffectiveFirewall, after: EffectiveFirewall): boolean {
  const left = clientsOf(port, after);
  const excepted = (firewall: EffectiveFirewall): readonly string[] =>
    rulesFor(port, firewall).flatMap(({ sources }) => sources.flatMap(({ except }) => except ?? []));
  const had = clientsOf(port, before);

  return (
    had.some((subnet) => !left.some((other) => covers(other, subnet))) ||
    (had.length > 0 && excepted(after).some((subnet) => !excepted(before).includes(subnet)))
  );
}

/** If the default action is accept, each rule drops the sources that it does not list. */
function clientsOf(port: NodePort, firewall: EffectiveFirewall): readonly string[] {
  const lists = rulesFor(port, firewall).map(({ sources }) => sources.map(({ subnet }) => subnet));
  if (firewall.blocks) return [...new Set(lists.flat())];

  const candidates = [...new Set([EVERYWHERE, ...lists.flat()])];
  return candidates.filter((subnet) => lists.every((list) => list.some((other) => covers(other, subnet))));
}

function rulesFor({ protocol, port }: NodePort, { rules }: EffectiveFirewall): EffectiveFirewall['rules'] {
  return rules.filter(
    (rule) => rule.protocol === protocol && rule.ports.some(([low, high]) => port >= low && port <= high),
  );
}

function covers(outer: string, inner: string): boolean {
  const wide = parseCidr(outer);
  const narrow = parseCidr(inner);
  return (
    outer === EVERYWHERE ||
    (wide !== undefined && narrow !== undefined && wide.prefix <= narrow.prefix && contains(wide, narrow.ip))
  );
}
