/** The result of a probe's client pod. Packets are not simulated, so a test fails only for the causes that are written here. */
import { acceptsConnections } from '../machine/firewall.ts';
import { acceptsPeer } from '../machine/peer-traffic.ts';
import { flagAt, listAt, textAt, type Tree } from '../machine/tree.ts';
import { isDnsAddressServed } from './dns-address.ts';
import { nodesLeftOnFlannel } from './flannel.ts';
import { storedObjects } from './manifests.ts';
import { hasLostResolver } from './pod-resolver.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';
import { pullProblem } from '../machine/pull-problem.ts';
import { ciliumLacksMasquerading, ciliumLacksRoutes } from './cilium.ts';

/** Returns an empty status if the pod is not a probe or the probe passes. */
export function probeStatus(snapshot: ClusterSnapshot, pod: KubernetesObject): Tree {
  if (pod.metadata.labels?.['ichor.dev/probe'] === undefined) return {};
  const failed = [failedPeers, failedServices, failedOutside, failedPorts].flatMap((test) => test(snapshot, pod));
  const message = failed.map((test) => `failed ${test}\n`).join('');
  return message === ''
    ? {}
    : { phase: 'Failed', containerStatuses: [{ state: { terminated: { exitCode: 1, message } } }] };
}

/** The status of a pod that pulls at every start, and cannot. Empty for any other pod. */
export function pullStatus({ cluster, world }: ClusterSnapshot, pod: KubernetesObject): Tree {
  const [container] = listAt(pod, 'spec', 'containers');
  const machine = world.machines[cluster.kubernetes.nodes[textAt(pod, 'spec', 'nodeName') ?? '']?.machine ?? ''];
  if (machine === undefined || textAt(container, 'imagePullPolicy') !== 'Always') return {};

  const documents = machine.run?.config?.facts.documents ?? [];
  const message = pullProblem(textAt(container, 'image') ?? '', machine.missingImages, documents);

  return message === undefined
    ? {}
    : { phase: 'Pending', containerStatuses: [{ state: { waiting: { reason: 'ErrImagePull', message } } }] };
}

/** The words of one of the pod's environment variables. */
function wordsOf(pod: KubernetesObject, name: string): readonly string[] {
  const variable = listAt(listAt(pod, 'spec', 'containers')[0], 'env').find((one) => textAt(one, 'name') === name);
  return textAt(variable, 'value')?.match(/\S+/g) ?? [];
}

function failedPeers(snapshot: ClusterSnapshot, pod: KubernetesObject): readonly string[] {
  const old = nodesLeftOnFlannel(snapshot);
  const peers = wordsOf(pod, 'PEERS').map((peer) => peer.split('=')[0] ?? '');
  const lacksRoutes = storedObjects(snapshot, 'DaemonSet').some(ciliumLacksRoutes);
  const isCutOff = (peer: string): boolean =>
    old.includes(peer) || (lacksRoutes && peer !== textAt(pod, 'spec', 'nodeName'));

  return peers.filter(isCutOff).map((peer) => `pod:${peer}`);
}

function failedServices(snapshot: ClusterSnapshot, pod: KubernetesObject): readonly string[] {
  if (wordsOf(pod, 'SERVICE').length === 0) return [];

  const hasProxy = storedObjects(snapshot, 'DaemonSet').some((set) => /^(kube-proxy|cilium)$/.test(set.metadata.name));
  const hasServer = storedObjects(snapshot, 'Pod').some(
    (one) => textAt(one, 'metadata', 'labels', 'k8s-app') === 'kube-dns',
  );
  const nodes = Object.values(snapshot.cluster.kubernetes.nodes);
  const machine = nodes.find(({ name }) => name === textAt(pod, 'spec', 'nodeName'))?.machine;
  if (snapshot.world.machines[machine ?? '']?.run?.hasPodsWithOldCa) return ['service', 'dns'];

  const upstream = storedObjects(snapshot, 'Pod').some((one) => hasLostResolver(snapshot, one)) ? ['upstream'] : [];
  return [
    ...(hasProxy ? [] : ['service']),
    ...(hasServer && isDnsAddressServed(snapshot, machine) ? upstream : ['dns']),
  ];
}

function failedOutside(snapshot: ClusterSnapshot, pod: KubernetesObject): readonly string[] {
  const isAsked = wordsOf(pod, 'NAME_SERVERS').length > 0;

  return isAsked && storedObjects(snapshot, 'DaemonSet').some(ciliumLacksMasquerading) ? ['outside'] : [];
}

/** A node sends from its Node's first address. A pod that calls its own node is not masqueraded, and sends from that Node's pod range. */
function failedPorts({ cluster, world }: ClusterSnapshot, pod: KubernetesObject): readonly string[] {
  const nodes = Object.values(cluster.kubernetes.nodes);
  const own = nodes.find(({ name }) => name === textAt(pod, 'spec', 'nodeName'));
  const caller = world.machines[own?.machine ?? '']?.run;
  if (own === undefined || caller === undefined) return [];

  return wordsOf(pod, 'PORTS').flatMap((word) => {
    const [name = '', host = '', port] = word.split(',');
    const called = world.machines[nodes.find(({ addresses }) => addresses.includes(host))?.machine ?? '']?.run;
    if (name === 'pod' || called === undefined) return [];

    const isOpen =
      called === caller && flagAt(pod, 'spec', 'hostNetwork') !== true
        ? acceptsConnections(called.config?.facts.network.firewall, Number(port), [own.podCidr])
        : acceptsPeer(called, Number(port), caller, own.addresses.slice(0, 1));

    return isOpen ? [] : name;
  });
}
