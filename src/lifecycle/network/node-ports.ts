/** Names the NodePorts that a plan's firewall cuts off. The pod probe cannot notice that, since it tests Services from inside. */
import { messageOf } from '../../base/errors.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { visibleText } from '../../base/visible-text.ts';
import { map, number, objects, text } from '../../kubernetes/objects.ts';
import type { LiveObject } from '../../kubernetes/port.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { contains, parseCidr } from '../../spec/ip.ts';
import type { EffectiveFirewall } from '../../talos/effective/firewall.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { firewallChange } from './closed-ports.ts';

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
    ports = (await server.list({ apiVersion: 'v1', plural: 'services' }, { signal })).flatMap(nodePortsOf);
  } catch (reason) {
    signal.throwIfAborted();
    return [
      {
        ...byRule('node-port-closed'),
        message: `the firewall may close NodePorts: the Services cannot be listed (${messageOf(reason)})`,
      },
    ];
  }

  const cuts = changes.map(({ node, before, after }) => ({
    node,
    closed: ports.flatMap((port) => (losesClients(port, before, after) ? describe(port, after) : [])).join(', '),
  }));

  return [...groupBy(cuts, ({ closed }) => closed)]
    .filter(([closed]) => closed !== '')
    .map(([closed, alike]) => ({
      ...byRule('node-port-closed'),
      message: `the firewall of ${nodeNames(alike.map(({ node }) => node))} closes NodePorts that Services use: ${closed}`,
      hint: 'To keep them open, add a NetworkRuleConfig with these ports and the subnets of their clients.',
    }));
}

function nodePortsOf(service: LiveObject): readonly NodePort[] {
  const name = visibleText(`${service.metadata.namespace ?? 'default'}/${service.metadata.name}`);

  return objects(map(service, 'spec')['ports']).flatMap((entry) => {
    const port = number(entry, 'nodePort');
    return port === undefined
      ? []
      : { service: name, protocol: (text(entry, 'protocol') ?? 'TCP').toLowerCase(), port };
  });
}

function describe(port: NodePort, firewall: EffectiveFirewall): string {
  const left = clientsOf(port, firewall);
  return `${port.port}/${port.protocol} of ${port.service}${left.length === 0 ? '' : ` (still open for ${left.join(' and ')})`}`;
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
