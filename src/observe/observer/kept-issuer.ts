/** Puts the running cluster's token issuer into the wanted configs, so that plans, config changes and joining control planes all keep it. */
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { affectsTokens } from '../facts/new-endpoint.ts';
import { unread, valueOf, type NodeObservation } from '../facts/observation.ts';
import { issuerToKeep, withKeptIssuer, type KeptIssuer } from '../machine-config/token-issuer.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import type { LiveObserver } from './cluster-observer.ts';
import type { ObservationPass } from './passes.ts';

export interface IssuerKeeper {
  /** The wanted configs, which `pass` updates. */
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  /** Observes again after an update, so it must run before the passes that add to an observation. */
  readonly pass: ObservationPass;
}

export function createIssuerKeeper(cluster: Cluster, ofFile: ReadonlyMap<string, WantedConfig>): IssuerKeeper {
  const rendered = new Map(ofFile);
  const planes = controlPlanes(cluster).map(({ name }) => name);
  let current: KeptIssuer | undefined;
  const pass: ObservationPass = async (seen, { observer, request, signal }) => {
    const asksAll = request.others === undefined && planes.every((name) => request.nodes.includes(name));
    const configured = seen.nodes.filter(({ node, facts }) => planes.includes(node) && facts.config.kind === 'read');
    if (!asksAll || !configured.some(differsInTokens)) return seen;

    const running = await readRunningConfigs(configured, observer, signal);
    const kept = issuerToKeep(cluster, ofFile, running);

    // Without all answers, a plan could change the issuer by mistake.
    if (kept === undefined && running.size < configured.length)
      return { ...seen, nodes: seen.nodes.map((node) => (configured.includes(node) ? withoutConfig(node) : node)) };
    if (JSON.stringify(kept) === JSON.stringify(current)) return seen;

    current = kept;
    for (const [name, wanted] of withKeptIssuer(cluster, ofFile, kept)) rendered.set(name, wanted);
    return observer.observe(request, signal);
  };

  return { rendered, pass };
}

function differsInTokens({ facts }: NodeObservation): boolean {
  return valueOf(facts.config)?.differences.some(affectsTokens) === true;
}

function withoutConfig(node: NodeObservation): NodeObservation {
  return { ...node, facts: { ...node.facts, config: unread('a control plane did not report its token issuer') } };
}

/** Leaves out the nodes that do not answer. */
async function readRunningConfigs(
  nodes: readonly NodeObservation[],
  { reach }: LiveObserver,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  const entries = await Promise.all(
    nodes.map(async ({ node }) => {
      const connection = await reach.reach(node, 'quick', signal);
      if (connection.kind === 'closed') return [];
      const config = await readActiveMachineConfig(connection.session, { signal }).catch(() => undefined);
      return config === undefined ? [] : [[node, config.text] as const];
    }),
  );
  signal.throwIfAborted();

  return new Map(entries.flat());
}
