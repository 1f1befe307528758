/**
 * Stops a run that would close a port which the nodes need. A network trial does not notice that, since established connections survive. A port
 * that the cluster has closed already stops nothing.
 */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { configOf } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import { closedPortFindings, closedPorts, type ClosedPort } from '../../spec/lint/firewall.ts';
import { withConfigs } from '../../spec/lint/registry.ts';
import { portId } from '../../spec/lint/required-ports.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { EffectiveFirewall } from '../../talos/effective/firewall.ts';
import type { Draft } from '../core/step/draft.ts';
import { sends, traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { FIREWALL } from '../../talos/settings/rows/network.ts';

/** A node's firewall before and after the plan. Undefined stands for the file's. */
interface FirewallChange {
  readonly node: NodeSpec;
  readonly isRunning: boolean;
  readonly before?: EffectiveFirewall;
  readonly after?: EffectiveFirewall;
  /** The steps that send the firewall. */
  readonly steps: readonly Step[];
}

export function closedPortStops(draft: Draft): readonly Finding[] {
  const changes = draft.input.cluster.nodes.map((node) => firewallChange(draft, node));
  if (changes.every(({ steps }) => steps.length === 0)) return [];

  const cluster = withConfigs(draft.input.cluster, (node) => configOf(draft.input.cluster, node));
  const before = changes.flatMap((one) => (one.isRunning ? closedPorts(cluster, one.node, one.before) : []));
  const after = changes.flatMap((one) => closedPorts(cluster, one.node, one.after));
  const closingSteps = (port: ClosedPort): readonly Step[] => {
    if (port.need.mayBeUnused === true) return [];

    const { isRunning = false, steps = [] } = changes.find(({ node }) => node === port.node) ?? {};
    // A cluster comes up without the pods' ports, and a rebuilt one may have run with this firewall.
    if (!isRunning && port.need.from === 'own-pods') return [];

    const known = before.filter(({ need }) => portId(need) === portId(port.need));
    const own = known.find(({ node }) => node === port.node);

    // A new node may get the firewall that its cluster runs.
    const isNew = isRunning ? port.peers.some((peer) => own?.peers.includes(peer) !== true) : known.length === 0;
    return isNew ? steps : [];
  };

  return closedPortFindings(cluster, after).flatMap(({ finding, ports }) => {
    const stops = ports.flatMap(closingSteps).map(({ id }) => id);
    return stops.length === 0 ? [] : { ...finding, stops };
  });
}

export function firewallChange({ input, steps: all }: Pick<Draft, 'input' | 'steps'>, node: NodeSpec): FirewallChange {
  const own = all.filter((step) => step.node === node.name);
  const seen = nodeIn(input.observation, node.name);
  const config = seen && valueOf(seen.facts.config);
  if (config === undefined) {
    // A machine that does not answer may run this firewall already.
    const installs = own.filter((step) => traitsOf(step).enrollsMachine === true && step.args['mayRun'] !== true);
    const hasFirewall = /^kind: Network(Rule|DefaultAction)Config$/m.test(input.rendered.get(node.name)?.config ?? '');
    return { node, isRunning: installs.length === 0, steps: hasFirewall ? installs : [] };
  }

  const { firewall: before } = config;
  const wanted = before && configOf(input.cluster, node)?.firewall;
  if (before === undefined || wanted === undefined) return { node, isRunning: true, steps: [] };

  const differences = config.differences.filter(FIREWALL.has);
  const steps = own.filter((step) => differences.some((one) => sends(step, one)));

  // What the plan does not send stays as it runs, such as a rule that was added by hand.
  const kept = new Set(differences.filter((one) => !steps.some((step) => sends(step, one))).map((one) => one.document));
  const isKept = ({ name }: { readonly name: string }): boolean => kept.has(`NetworkRuleConfig/${name}`);
  const after = {
    blocks: kept.has('NetworkDefaultActionConfig') ? before.blocks : wanted.blocks,
    rules: [...wanted.rules.filter((rule) => !isKept(rule)), ...before.rules.filter(isKept)],
  };

  return { node, isRunning: true, before, after, steps };
}
