/** Tells this file's cluster from another one with the same secrets, as after a folder was copied. Certificates cannot, since both have the same. */
import { hostOfUrl } from '../../spec/ip.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import { hasEtcd, isBlank } from '../facts/node-state.ts';
import { nodeIn, unread, type Observation, type OtherMachine } from '../facts/observation.ts';

/**
 * If none of the running cluster's control planes is a machine of the file, replaces all that was seen of it by `bundleOwner`. No step and
 * no advice can then be aimed at it.
 */
export function withoutOtherCluster(observation: Observation, file: Pick<Cluster, 'name' | 'nodes'>): Observation {
  const { others = [], ...own } = observation;
  const planes = others.filter(({ etcd }) => etcd !== undefined && etcd.kind !== 'none');
  const [cluster] = planes.flatMap((plane) => plane.cluster ?? []);
  if (cluster === undefined) return observation;
  if (planes.some((plane) => plane.cluster === file.name) && !isCopy(observation, planes, file)) return observation;
  if (observation.nodes.some(hasEtcd) || hasMemberThatIsDown(observation, file)) return observation;

  const why = `the Kubernetes API belongs to the cluster ${cluster}`;
  const names = planes.map(({ hostname, address }) =>
    file.nodes.some(({ name }) => name === hostname) ? `${hostname} at ${address}` : (hostname ?? address),
  );

  return {
    ...own,
    nodes: own.nodes.map((node) => ({ ...node, facts: { ...node.facts, kubernetesNode: unread(why) } })),
    kubernetes: unread(why),
    bundleOwner: { cluster, controlPlanes: [...new Set(names)] },
  };
}

/**
 * Under the same name, it takes new machines beside a working etcd. Without them the file more likely has a mistyped address or MAC, or
 * the cluster has lost its quorum, and those have better advice.
 */
function isCopy(observation: Observation, planes: readonly OtherMachine[], file: Pick<Cluster, 'nodes'>): boolean {
  const isMistyped = controlPlanes(file).some(({ name }) => nodeIn(observation, name)?.reached.kind === 'mistaken');

  return !isMistyped && planes.some(({ etcd }) => etcd?.kind === 'member') && observation.nodes.some(isBlank);
}

function hasMemberThatIsDown(observation: Observation, file: Pick<Cluster, 'nodes'>): boolean {
  const down = controlPlanes(file).filter(({ name }) => nodeIn(observation, name)?.reached.kind === 'unreachable');
  const answers = (observation.others ?? []).flatMap(({ etcd }) => (etcd?.kind === 'member' ? etcd : []));
  const absent = answers
    .flatMap(({ members }) => members)
    .filter(({ id }) => !answers.some(({ self }) => self.id === id));

  return absent.some(({ peerUrls }) => down.some((node) => peerUrls.map(hostOfUrl).includes(wantedIp(node) ?? '')));
}
