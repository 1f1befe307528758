/** Why nodes are not part of the cluster now: a line for each cause, with all nodes that have it and what to do. */
import type { StatusLine } from '../status-lines.ts';
import { triesConfig, triesWantedConfig } from '../../observe/facts/config-trial.ts';
import { NO_ETCD_HERE, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { describePort, portHint } from '../../observe/facts/port-state.ts';
import { etcdOf } from '../../observe/inventory/etcd.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { outdatedBundle, strayCas } from '../../lifecycle/checks/bundle.ts';
import { isOutdated } from '../../observe/facts/bundle-state.ts';

interface Cause {
  readonly node: string;
  readonly severity: StatusLine['severity'];
  /** What follows the name of one node, and the names of several. */
  readonly one: string;
  readonly many: string;
  readonly fix?: string | undefined;
}

/** These lines come first, since an outdated bundle explains nodes and APIs that seem to fail. */
export function bundleLines(observation: Observation): readonly StatusLine[] {
  const outdated = outdatedBundle(observation.bundle);
  if (outdated !== undefined) return [{ severity: 'problem', text: `${outdated.message}.`, fix: outdated.hint }];
  const lines = strayCas(observation).map(({ finding }) => ({ text: `${finding.message}.`, fix: finding.hint }));
  const rotation = observation.bundle?.rotation;
  if (rotation !== undefined)
    lines.unshift({ text: `A rotation (${rotation}) has not finished.`, fix: `ichor rotate ${rotation}` });
  return lines.map((line) => ({ ...line, severity: 'warning' }));
}

/** A line with a `state` is the cause for its node, and replaces what the observation alone would say. */
export function causeLines(observation: Observation, given: readonly StatusLine[]): readonly StatusLine[] {
  const known = [
    ...groupBy(
      given.filter(({ state }) => state !== undefined),
      ({ node }) => node,
    ).values(),
  ].map(([first]) => first);
  const causes = observation.nodes
    .filter(({ node }) => !known.some((line) => line.node === node))
    .filter(({ reached }) => reached.kind !== 'foreign' || !isOutdated(observation.bundle, 'talos-ca'))
    .flatMap((seen) => causeOf(seen) ?? []);
  const own = [...groupBy(causes, ({ many, fix }) => `${many} ${fix}`).values()].map((alike) => {
    const [{ severity, one, many, fix }] = alike;
    const nodes = alike.map(({ node }) => node);
    return { nodes, line: { severity, fix, text: `${nodeNames(nodes)} ${nodes.length === 1 ? one : many}.` } };
  });
  const all = [...known.map((line) => ({ nodes: [line.node ?? ''], line })), ...own];
  const last = all.findLast(({ nodes }) => nodes.some((name) => isMemberDown(observation, name)));
  return all.map(({ line }) =>
    line === last?.line ? { ...line, text: `${line.text}${quorumText(observation)}` } : line,
  );
}

/** Other members list it, and it does not answer with its config. */
export function isMemberDown({ nodes }: Observation, name: string): boolean {
  return (
    nodes.some(({ node, reached }) => node === name && reached.kind !== 'secure') &&
    nodes.some(({ facts }) => {
      const etcd = valueOf(facts.etcd);
      return etcd?.kind === 'member' && etcd.members.some(({ hostname }) => hostname === name);
    })
  );
}

function quorumText(observation: Observation): string {
  const { size, voters } = etcdOf(observation);
  const spare = voters.filter(({ healthy }) => healthy).length - (Math.floor(size / 2) + 1);
  if (spare < 0) return ' etcd has lost its quorum.';
  return spare === 0 ? ' etcd cannot lose another member.' : '';
}

function causeOf(seen: NodeObservation): Cause | undefined {
  const { node, reached } = seen;
  const problem = { node, severity: 'problem' } as const;
  switch (reached.kind) {
    case 'secure':
      return trialOf(seen) ?? unreadOf(seen);
    case 'maintenance': {
      const text = 'in maintenance mode, without a machine config';
      return { ...problem, one: `is ${text}`, many: `are ${text}`, fix: 'ichor apply' };
    }
    case 'foreign':
    case 'mistaken':
      return { ...problem, one: `cannot be used: ${reached.why}`, many: `cannot be used: ${reached.why}` };
    case 'unreachable': {
      const { ports = [], why, hint } = reached;
      const [first] = ports;
      const text = first === undefined ? why : ports.map(describePort).join('; ');
      const general = first === undefined ? why : describePort(first).replace(/^\S+/, `port ${first.port}`);
      const fix = hint ?? (first && portHint(first.state));
      return { ...problem, one: `does not answer: ${text}`, many: `do not answer: ${general}`, fix };
    }
  }
}

function trialOf(seen: NodeObservation): Cause | undefined {
  if (!triesConfig(seen)) return undefined;
  const fix = triesWantedConfig(seen)
    ? '`ichor apply` checks the node and keeps the config, unless another run is doing that now.'
    : 'It is not what the file says. Send the node no other config until then.';
  const text = 'a config in try mode, which Talos reverts when the time is over';
  return { node: seen.node, severity: 'warning', one: `runs ${text}`, many: `run ${text}`, fix };
}

/** Why cells of the table say `unread`. That the Kubernetes API does not answer is a condition of its own. */
function unreadOf({ node, facts }: NodeObservation): Cause | undefined {
  const shown = {
    'the stage': facts.stage,
    'the Talos version': facts.talos,
    etcd: facts.etcd,
    'the system disk': facts.systemDisk,
  };
  const unread = Object.entries(shown).flatMap(([what, fact]) =>
    fact.kind === 'unread' && fact.why !== NO_ETCD_HERE ? [{ what, why: fact.why }] : [],
  );
  const parts = [...groupBy(unread, ({ why }) => why)].map(
    ([why, all]) => `${all.map(({ what }) => what).join(', ')} (${why})`,
  );
  const text = `did not report ${parts.join(', ')}`;
  return unread.length === 0 ? undefined : { node, severity: 'warning', one: text, many: text };
}
