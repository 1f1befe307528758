/** A machine's ingress firewall. Only new TCP connections from its neighbours are modelled. */
import { overlaps, parseCidr, type Cidr } from '../../spec/ip.ts';
import { listAt, textAt, type Tree } from './tree.ts';

export interface DesiredFirewall {
  readonly blocks: boolean;
  readonly rules: readonly FirewallRule[];
}

interface FirewallRule {
  readonly ports: readonly (readonly [low: number, high: number])[];
  readonly subnets: readonly string[];
  readonly except: readonly string[];
}

export function desiredFirewall(action: Tree | undefined, rules: readonly Tree[]): DesiredFirewall | undefined {
  if (action === undefined && rules.length === 0) return undefined;
  return {
    blocks: textAt(action, 'ingress') === 'block',
    rules: rules.filter((rule) => textAt(rule, 'portSelector', 'protocol') === 'tcp').map(ruleOf),
  };
}

function ruleOf(rule: Tree): FirewallRule {
  const sources = listAt(rule, 'ingress');
  return {
    ports: listAt(rule, 'portSelector', 'ports').map((port) => {
      const [low = 0, high = low] = String(port).split('-').map(Number);
      return [low, high];
    }),
    subnets: sources.flatMap((source) => textAt(source, 'subnet') ?? []),
    except: sources.flatMap((source) => textAt(source, 'except') ?? []),
  };
}

/**
 * By default all traffic is accepted, and a rule restricts its ports to its subnets. With `ingress: block`, only traffic that matches a rule
 * is accepted (network/nftables_chain_config.go).
 */
export function acceptsConnections(
  firewall: DesiredFirewall | undefined,
  port: number,
  neighbours: readonly string[],
): boolean {
  if (firewall === undefined) return true;
  const rules = firewall.rules.filter(({ ports }) => ports.some(([low, high]) => port >= low && port <= high));
  const admits = (rule: FirewallRule): boolean => neighbours.some((network) => admitsNetwork(rule, network));
  return firewall.blocks ? rules.some(admits) : rules.every(admits);
}

function admitsNetwork({ subnets, except }: FirewallRule, network: string): boolean {
  const own = parseCidr(network);
  const meets = (text: string, test: (other: Cidr, neighbours: Cidr) => boolean): boolean => {
    const other = parseCidr(text);
    return own !== undefined && other !== undefined && test(other, own);
  };

  return (
    subnets.some((text) => meets(text, overlaps)) &&
    !except.some((text) =>
      meets(text, (other, neighbours) => other.prefix <= neighbours.prefix && overlaps(other, neighbours)),
    )
  );
}
