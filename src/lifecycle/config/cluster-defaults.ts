/**
 * Keeps unspecified settings consistent across nodes: a node that joins an upgraded cluster does not get Talos' defaults for new clusters. The
 * defaults are inferred from the running nodes, so nothing is recorded.
 */
import { plural } from '../../base/plural.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { nodeIn, read, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { defaultAddedBy, TRUSTD_CHECK, unaskedDefaults } from '../../observe/machine-config/new-defaults.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Draft, PlanInput } from '../core/step/draft.ts';

/** Talos' defaults for new clusters that a joining node's first config omits, because the other nodes lack them. */
export function defaultsLeftOut({ cluster, observation, rendered }: PlanInput, node: string): readonly string[] {
  const lacked = [
    ...defaultsMissingOnPeers(observation)(node),
    ...(hasOlderControlPlane(cluster, observation) ? [TRUSTD_CHECK.name] : []),
  ];
  const wanted = rendered.get(node);

  return lacked.length === 0 || wanted === undefined
    ? []
    : unaskedDefaults(wanted).filter((name) => lacked.includes(name));
}

/** True if a control plane runs, or will start from its disk, a Talos whose trustd would fail a worker's check. */
function hasOlderControlPlane({ nodes }: Cluster, observation: Observation): boolean {
  return nodes.some(({ name, role }) => {
    const seen = role === 'controlplane' ? nodeIn(observation, name) : undefined;
    const talos = seen && valueOf(seen.facts.talos);
    if (seen === undefined || talos === undefined || isAtLeastMinor(talos, TRUSTD_CHECK.since)) return false;

    return seen.reached.kind === 'secure' || valueOf(seen.facts.systemDisk) != null;
  });
}

/** The `without` argument for a step that sends whole documents: the defaults that both this node and the others lack. */
export function defaultsKeptOff(input: PlanInput, seen: NodeObservation): { readonly without?: readonly string[] } {
  const without = defaultsLeftOut(input, seen.node).filter((name) => missingDefaults(seen)?.includes(name) === true);
  return without.length === 0 ? {} : { without };
}

/** Drops the differences for defaults that the other nodes lack too. */
export function withClusterDefaults(observation: Observation): Observation {
  const lackedBeside = defaultsMissingOnPeers(observation);
  const nodes = observation.nodes.map((seen): NodeObservation => {
    const { config } = seen.facts;
    if (config.kind === 'unread' || config.value.differences.length === 0) return seen;
    const lacked = lackedBeside(seen.node);
    const differences = config.value.differences.filter((one) => !lacked.includes(defaultAddedBy(one) ?? ''));
    if (differences.length === config.value.differences.length) return seen;
    return { ...seen, facts: { ...seen.facts, config: read({ ...config.value, differences }, config.source) } };
  });

  return nodes.every((seen, index) => seen === observation.nodes[index]) ? observation : { ...observation, nodes };
}

/** Reports nodes with new-cluster defaults that the other nodes lack. This happens if a node got its config from a file or a boot server. */
export function inconsistentDefaultsFindings({ input }: Draft): readonly Finding[] {
  const lackedBeside = defaultsMissingOnPeers(input.observation);
  const unlike = input.observation.nodes.flatMap((seen) => {
    const own = missingDefaults(seen);
    const wanted = input.rendered.get(seen.node);
    const more = lackedBeside(seen.node).filter((name) => own?.includes(name) === false);
    const names =
      more.length === 0 || wanted === undefined ? [] : unaskedDefaults(wanted).filter((name) => more.includes(name));
    return names.length === 0 ? [] : { node: seen.node, names };
  });
  if (unlike.length === 0) return [];

  const names = [...new Set(unlike.flatMap((one) => one.names))];
  return [
    {
      ...byRule('unlike-the-cluster'),
      message: `${unlike.map(({ node }) => node).join(', ')} ${plural(unlike.length, 'has', 'have')} Talos defaults for new clusters, which the other nodes lack: ${names.join(', ')}`,
      hint: 'To align the nodes with a patch, see docs/reference/behaviour/upgrades.md.',
    },
  ];
}

/** Returns a function that lists the defaults which at least half of a node's running peers lack. */
function defaultsMissingOnPeers({ nodes }: Observation): (node: string) => readonly string[] {
  const lacks = new Map(
    nodes.flatMap((seen) =>
      missingDefaults(seen) === undefined ? [] : [[seen.node, missingDefaults(seen) ?? []] as const],
    ),
  );
  const counts = new Map<string, number>();
  for (const name of [...lacks.values()].flat()) counts.set(name, (counts.get(name) ?? 0) + 1);

  return (node) => {
    const own = lacks.get(node);
    const others = lacks.size - Number(own !== undefined);
    return [...counts].flatMap(([name, count]) => {
      const lacking = count - Number(own?.includes(name) === true);
      return lacking > 0 && 2 * lacking >= others ? name : [];
    });
  };
}

function missingDefaults({ facts }: NodeObservation): readonly string[] | undefined {
  return valueOf(facts.configKinds)?.lacks;
}
