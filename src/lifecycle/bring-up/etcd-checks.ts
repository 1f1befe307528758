/** Reports etcd problems that the user must resolve: one kept control plane among wiped ones, lost quorum, two separate clusters, and alarms. */
import { majorityOf } from '../../base/majority.ts';
import { counted, plural } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import { etcdAlarms, hasLostLeader } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { separateEtcds, type SeparateEtcd } from '../../observe/inventory/etcd.ts';
import { describeAlarm } from '../../observe/symptoms/etcd.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { lostQuorumHint } from '../../observe/symptoms/quorum.ts';

interface ObservedControlPlane {
  readonly node: NodeSpec;
  readonly seen: NodeObservation;
}

export function etcdFindings(cluster: Cluster, observation: Observation): readonly Finding[] {
  return [...alarmFindings(observation), ...memberFindings(cluster, observation)];
}

function alarmFindings(observation: Observation): readonly Finding[] {
  return etcdAlarms(observation).map((alarm) => ({ ...byRule('etcd-alarm'), ...describeAlarm(alarm) }));
}

function memberFindings(cluster: Cluster, observation: Observation): readonly Finding[] {
  const clusters = separateEtcds(observation);
  if (clusters.length > 0) return [separateClustersFinding(cluster, clusters, observation)];

  const planes = controlPlanes(cluster).flatMap((node): readonly ObservedControlPlane[] => {
    const seen = nodeIn(observation, node.name);
    return seen === undefined ? [] : [{ node, seen }];
  });
  const kindsOf = (plane: ObservedControlPlane): string | undefined => valueOf(plane.seen.facts.etcd)?.kind;
  const silent = planes.filter((plane) => kindsOf(plane) === 'silent');
  const empty = planes.filter((plane) => kindsOf(plane) === 'none');

  // If any etcd member answers, the other control planes join it.
  if (planes.some((plane) => kindsOf(plane) === 'member'))
    return areAllMembersSeen(planes, silent)
      ? silent.filter(({ seen }) => hasStopped(seen)).map(removedMemberFinding)
      : [];

  // No advice is needed if a majority has its data and is still starting.
  if (planes.length - empty.length < majorityOf(planes.length))
    return silent.map((plane) => loneSurvivorFinding(cluster, plane, empty));

  const running = silent.filter(({ seen }) => valueOf(seen.facts.etcd)?.service === 'Running');
  const hint = lostQuorumHint(running.length, planes.length);
  return silent.filter(({ seen }) => hasLostLeader(seen)).map((plane) => leaderlessFinding(plane, hint));
}

/**
 * True if every listed member answers, so the silent control planes cannot be members. The members must outnumber the silent nodes; otherwise
 * they may be a second cluster, and the silent nodes may hold the real data.
 */
function areAllMembersSeen(planes: readonly ObservedControlPlane[], silent: readonly ObservedControlPlane[]): boolean {
  const members = planes.flatMap(({ seen }) => {
    const etcd = valueOf(seen.facts.etcd);
    return etcd?.kind === 'member' ? [etcd] : [];
  });
  if (members.length <= silent.length) return false;

  const ids = new Set(members.map(({ self }) => self.id));
  return members.every(({ healthy, members: listed }) => healthy && listed.every(({ id }) => ids.has(id)));
}

/** True if the node's etcd service has failed, or is in a crash loop. An etcd in its first run may have joined since the member list was read. */
function hasStopped({ facts }: NodeObservation): boolean {
  const isInLoop = valueOf(facts.services)?.some(
    ({ id, health, exits = 0 }) => id === 'etcd' && health !== 'healthy' && exits > 0,
  );
  return isInLoop === true || ['Failed', 'Waiting'].includes(valueOf(facts.etcd)?.service ?? '');
}

/** etcd never readmits a removed member, and Talos joins etcd only if the node has no etcd data. */
function removedMemberFinding({ node, seen }: ObservedControlPlane): Finding {
  return findingAboutNode(node, {
    ...byRule('etcd-member-removed'),
    message: `${node.name} was removed from etcd and still has its old data, which keeps it from joining again`,
    hint: `\`ichor reset ${shellWord(node.name)} ${etcdVolumes(seen).join(' ')} --no-graceful\` wipes the old etcd data, so that the node can rejoin. The other members have the cluster's data.`,
  });
}

/** The volumes that hold a control plane's etcd data. Since Talos 1.14, etcd may have its own volume. */
export function etcdVolumes({ facts }: NodeObservation): readonly string[] {
  const own = (valueOf(facts.volumes) ?? []).some(({ id, partition }) => id === 'ETCD' && partition !== undefined);
  return own ? ['EPHEMERAL', 'ETCD'] : ['EPHEMERAL'];
}

/** `ichor talosctl` refuses a reset. `ichor talosconfig` gives the context the cluster's name. */
function resetCommand({ name, running }: Cluster, seen: NodeObservation): string {
  const address = 'address' in seen.reached ? seen.reached.address : seen.node;
  const access = (running?.flags ?? ['--context', name]).map(shellWord).join(' ');
  return `talosctl -n ${shellWord(address)} reset --system-labels-to-wipe ${etcdVolumes(seen).join(',')} --graceful=false --reboot ${access}`;
}

const RECOVERY_HINT = '`ichor backup` saves what is left, and `ichor restore FILE` starts etcd from it.';

function loneSurvivorFinding(
  cluster: Cluster,
  { node, seen }: ObservedControlPlane,
  empty: readonly ObservedControlPlane[],
): Finding {
  const others = empty.map((plane) => plane.node.name).join(', ');
  return findingAboutNode(node, {
    ...byRule('etcd-kept-alone'),
    message: `${node.name} has etcd data, but its etcd does not answer, and ${others} ${plural(empty.length, 'has', 'have')} no data. Ichor does not bootstrap a new etcd in that state`,
    hint: [
      `If etcd is still starting, wait. If ${others} ${plural(empty.length, 'was a member and was', 'were members and were')} wiped, etcd has permanently lost quorum.`,
      RECOVERY_HINT,
      `To start with an empty cluster instead, wipe this one as well: \`${resetCommand(cluster, seen)}\`, then run \`ichor apply\`.`,
    ].join(' '),
  });
}

function leaderlessFinding({ node }: ObservedControlPlane, hint: string): Finding {
  return findingAboutNode(node, {
    ...byRule('etcd-without-majority'),
    message: `etcd on ${node.name} has no leader: most of its members are missing`,
    hint,
  });
}

function separateClustersFinding(file: Cluster, clusters: readonly SeparateEtcd[], observation: Observation): Finding {
  const inUse = clusterInUse(clusters);
  const commandsFor = ({ nodes }: SeparateEtcd): string =>
    nodes
      .flatMap((name) => nodeIn(observation, name) ?? [])
      .map((seen) => `\`${resetCommand(file, seen)}\``)
      .join(', ');
  const others = clusters.filter((cluster) => cluster !== inUse);
  const advice =
    inUse === undefined
      ? `Ichor cannot tell which one is in use: inspect each with \`kubectl --server https://ADDRESS:6443 get nodes,pods -A\`, and reset all but that one. ${others.map((cluster) => `To give up the cluster of ${cluster.nodes.join(', ')}: ${commandsFor(cluster)}`).join('. ')}.`
      : `The cluster of ${inUse.nodes.join(', ')} is the one in use. Reset ${others.flatMap(({ nodes }) => nodes).join(', ')}: ${others.map(commandsFor).join(', ')}. This erases all data written to the other cluster.`;

  return {
    ...byRule('separate-etcds'),
    message: `the control planes belong to ${clusters.length} separate etcd clusters: ${clusters.map(describeCluster).join('; ')}`,
    hint: `Somebody has bootstrapped more than once. ${advice} Then run \`ichor apply\` to rejoin the reset nodes.`,
  };
}

/** Returns the only cluster behind the endpoint, provided that no other cluster has more Nodes. */
function clusterInUse(clusters: readonly SeparateEtcd[]): SeparateEtcd | undefined {
  const [served, second] = clusters.filter(({ isBehindEndpoint }) => isBehindEndpoint);
  if (served === undefined || second !== undefined) return undefined;
  const sizeOf = ({ kubernetes }: SeparateEtcd): number => kubernetes?.nodes.length ?? 0;
  return clusters.every((cluster) => sizeOf(cluster) <= sizeOf(served)) ? served : undefined;
}

function describeCluster({ nodes, kubernetes, isBehindEndpoint }: SeparateEtcd): string {
  const facts =
    kubernetes === undefined
      ? ['no Kubernetes API answers']
      : [
          counted(kubernetes.nodes.length, 'Node'),
          `since ${new Date(kubernetes.bornAt).toISOString().slice(0, 16).replace('T', ' ')}`,
          ...(isBehindEndpoint ? ['behind the endpoint'] : []),
        ];
  return `${nodes.join(', ')} (${facts.join(', ')})`;
}
