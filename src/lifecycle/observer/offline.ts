/**
 * Planning without network and secrets: the running configs come from a file that has them without their secrets, and are compared anew with those of
 * the cluster file, from which the secrets are taken out in the same way.
 */
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { readConfig } from '../facts/config.ts';
import { read, unread, valueOf, type NodeObservation, type Observation } from '../facts/observation.ts';
import type { ConfigDifference } from '../machine-config/diff.ts';
import type { Digest } from '../machine-config/digest.ts';
import { redactedConfig } from '../machine-config/redacted-config.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import type { Reach } from '../discovery/node-sessions.ts';
import { nodeWith } from './node-with-config.ts';

/** By node: those that run a config and answer. */
export type RedactedConfigs = Readonly<Record<string, string>>;

export async function readRedactedConfigs(
  reach: Pick<Reach, 'reach'>,
  nodes: readonly string[],
  signal: AbortSignal,
): Promise<RedactedConfigs> {
  const configs = await Promise.all(
    nodes.map(async (name): Promise<readonly (readonly [string, string])[]> => {
      const connection = await reach.reach(name, 'quick', signal);
      if (connection.kind === 'closed' || connection.reached.kind !== 'secure') return [];
      const running = await readActiveMachineConfig(connection.session, { signal });
      return running === undefined ? [] : [[name, redactedConfig(running.text)]];
    }),
  );
  return Object.fromEntries(configs.flat());
}

export interface OfflineParts {
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  readonly digest: Digest;
  /** The running configs were rendered with the same made-up secrets as the wanted ones: every value can be compared. */
  readonly areWhole?: boolean;
}

/** The same observation, with the differences from the configs that are wanted now. */
export async function comparedAnew(
  observation: Observation,
  configs: RedactedConfigs,
  parts: OfflineParts,
): Promise<Observation> {
  return {
    ...observation,
    nodes: await Promise.all(observation.nodes.map((node) => withConfig(node, configs, parts))),
  };
}

async function withConfig(
  seen: NodeObservation,
  configs: RedactedConfigs,
  { rendered, digest, areWhole = false }: OfflineParts,
): Promise<NodeObservation> {
  const running = configs[seen.node];
  const wanted = rendered.get(seen.node);
  if (running === undefined || wanted === undefined)
    return { ...seen, facts: { ...seen.facts, config: unread('its running config is not in the observation') } };
  const talos = async (): Promise<string> => valueOf(seen.facts.talos) ?? 'v1.13.0';
  const found = await readConfig(
    nodeWith(running),
    { wanted: areWhole ? wanted : withoutSecrets(wanted), digest, talos },
    {},
  );
  if (found === undefined) return seen;
  // Settings that the old file did not have either come from elsewhere.
  const foreign = new Set(
    (valueOf(seen.facts.config)?.differences ?? [])
      .filter(({ change, mayGo }) => change === 'removed' && mayGo !== true)
      .map(({ document, path }) => `${document} ${path}`),
  );
  const differences = found.differences.map((difference) => {
    const { change, document, path } = difference;
    return change === 'removed' && !foreign.has(`${document} ${path}`) ? { ...difference, mayGo: true } : difference;
  });
  return { ...seen, facts: { ...seen.facts, config: read({ ...found, differences }, 'a file') } };
}

/** With the places themselves in `place`: there is no secret in them. */
export async function redactedDifferences(
  running: string,
  wanted: WantedConfig,
  talos: string,
): Promise<readonly ConfigDifference[]> {
  const own = { ...withoutSecrets(wanted), ...(wanted.defaults && { defaults: wanted.defaults }) };
  const reading = { wanted: own, digest: (text: string) => text, talos: async () => talos };
  return (await readConfig(nodeWith(running), reading, {}))?.differences ?? [];
}

function withoutSecrets({ config, released, older, imageNeeds }: WantedConfig): WantedConfig {
  return {
    config: redactedConfig(config),
    ...(released === undefined ? {} : { released: redactedConfig(released) }),
    ...(older === undefined ? {} : { older: (running?: string) => older(running).map(redactedConfig) }),
    ...(imageNeeds === undefined ? {} : { imageNeeds }),
  };
}
