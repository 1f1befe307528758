/**
 * Runs after every event to decide a running machine's next actions: images, kubelet, etcd, static pods, the Node, its network, the VIP.
 * Level-triggered, so that nothing is lost when machines come and go.
 */
import { registrationTaints } from './remembered.ts';
import { kernelBootId } from './container.ts';
import { hasQuorum, canServeRequests, memberOf, acceptsWrites } from '../cluster/etcd.ts';
import {
  isApiUp,
  nextPodRange,
  registerNode,
  setApiServer,
  updateNode,
  vipsOf,
  withoutVips,
  type KubernetesNode,
} from '../cluster/kubernetes.ts';
import { proxyAddressesIn } from '../cluster/kube-proxy.ts';
import { keepPodBridge, reconcileFlannel } from '../cluster/flannel.ts';
import { reconcileKubeVip } from '../cluster/kube-vip.ts';
import { applyManifests } from '../cluster/manifests.ts';
import { applyNodeKeys, NOTHING_OWNED } from '../cluster/node-keys.ts';
import { seededUuid } from '../seeded.ts';
import { componentImage, type Component } from './component-config.ts';
import { CORDONED_BY_TALOS } from './drain.ts';
import { completeBoot, etcdImageOf, hasImage, HEALTH_PERIOD_MS } from './etcd.ts';
import { reconcileEtcdQuota } from './etcd-quota.ts';
import { extensionServices } from './extension-services.ts';
import { reconcileComponentConfigs, recordStart, type TrackedComponent, stopStaticPods } from './follow-config.ts';
import { reconcilePeerUrl, NODE_IP, ownAddresses } from './follow-place.ts';
import { reconcileInstall } from './install.ts';
import { reconcileIsolation } from './isolation.ts';
import { networkOf } from './network.ts';
import { mayWriteNode, nodeKeysOf } from './node-keys.ts';
import { isHealthy, setService } from './services.ts';
import type { Run } from './state.ts';
import { isEphemeralReady, reconcileVolumes } from './volumes.ts';
import { startProblem, versionOfImage } from './start-problem.ts';
import { nodeNameOf, refreshStatus } from './status.ts';
import { reconcileTimeSync } from './time-sync.ts';
import {
  clusterOf,
  hasJob,
  machineOf,
  runOf,
  startJob,
  updateCluster,
  updateMachine,
  updateRun,
  type ClusterState,
  type Turn,
} from './turn.ts';
import { addressesOf } from './etcd-peers.ts';
import { reconcileCertificateTrust } from './follow-secrets.ts';
import { publishesRestoredCa, publishSecrets } from '../cluster/secret-objects.ts';
import { hasEtcdControllers } from '../versions.ts';
import { reconcileMembership } from './etcd-controllers.ts';
import { waitsForTpmLock } from './tpm-lock.ts';

export function reconcile(turn: Turn): void {
  const { run } = machineOf(turn);
  if (run?.config?.facts.isComplete !== true || !['booting', 'running'].includes(run.stage)) {
    if (run !== undefined) refreshStatus(turn);
    return;
  }

  reconcileInstall(turn);
  reconcileVolumes(turn);
  const isRuntimeDue = runOf(turn).services['cri']?.state === 'Waiting' && !hasJob(turn, 'cri');
  if (isRuntimeDue && isEphemeralReady(machineOf(turn)) && !waitsForTpmLock(machineOf(turn))) startJob(turn, 'cri', 0);
  reconcileTimeSync(turn);
  if (isHealthy(turn, 'cri') && runOf(turn).lacksTime !== true) startContainers(turn);
  reconcileComponentConfigs(turn);
  reconcileCertificateTrust(turn);
  reconcileIsolation(turn);
  const cluster = clusterOf(turn);

  if (cluster !== undefined) {
    if (run.config.facts.role === 'controlplane') {
      reconcileEtcdQuota(turn);
      reconcileControlPlane(turn, clusterOf(turn) ?? cluster);
      reconcileKubeVip(turn);
    }
    reconcileNode(turn);
  }

  completeBoot(turn);
  refreshStatus(turn);
}

function startContainers(turn: Turn): void {
  const run = runOf(turn);
  const { latencies } = turn;

  if (run.services['kubelet']?.state === 'Waiting') {
    setService(turn, 'kubelet', 'Preparing', 'Running pre state');
    startJob(
      turn,
      'kubelet-pull',
      pullTime(turn, run.config?.facts.images.kubelet ?? 'kubelet', latencies.kubeletPull),
    );
  }

  if (hasEtcdControllers(run.version)) reconcileMembership(turn);
  if (runOf(turn).services['etcd']?.state === 'Waiting') {
    setService(turn, 'etcd', 'Preparing', 'Running pre state');
    startJob(turn, 'etcd-pull', pullTime(turn, etcdImageOf(turn), latencies.etcdPull));
  }

  startExtensionServices(turn);
}

function startExtensionServices(turn: Turn): void {
  const { config } = runOf(turn);
  if (config === undefined) return;

  for (const { id, missing } of extensionServices(runOf(turn), config.facts, machineOf(turn).definition)) {
    const service = runOf(turn).services[id];
    if (service?.state !== 'Waiting') continue;

    const message = `Waiting for ${missing.join(', ')}`;
    if (missing.length === 0) {
      setService(turn, id, 'Running', `Started task ${id} (PID 2020) for container ${id}`);
      recordStart(turn, id);
    } else if (service.notes.at(-1)?.message !== message) setService(turn, id, 'Waiting', message);
  }
}

function pullTime(turn: Turn, image: string, ms: number): number {
  return hasImage(turn, image) ? 100 : ms;
}

export function storePulledImage(turn: Turn, image: string): void {
  if (hasImage(turn, image)) return;
  const { installation } = machineOf(turn);
  if (installation === undefined) updateRun(turn, { images: [...runOf(turn).images, image] });
  else updateMachine(turn, { installation: { ...installation, images: [...installation.images, image] } });
}

function reconcileControlPlane(turn: Turn, cluster: ClusterState): void {
  const run = runOf(turn);
  if (
    run.etcd === 'waiting' &&
    hasQuorum(cluster.etcd) &&
    canDiscoverPeers(turn, cluster) &&
    !hasJob(turn, 'etcd-join')
  )
    startJob(turn, 'etcd-join', turn.latencies.etcdJoin);

  if (
    run.etcd === 'running' &&
    isHealthy(turn, 'etcd') !== canServeRequests(cluster.etcd, turn.name) &&
    !hasJob(turn, 'etcd-health')
  )
    startJob(turn, 'etcd-health', HEALTH_PERIOD_MS);

  reconcilePeerUrl(turn);
  if (run.refusesPods !== undefined) return stopStaticPods(turn);

  // Wait for the local etcd member, which kube-apiserver connects to (siderolabs/talos k8s/control_plane_static_pod.go).
  if (!isHealthy(turn, 'etcd') || run.kubelet !== 'healthy') return;

  const pods: readonly (readonly [Component, number])[] = [
    // kube-apiserver has no probe, so its pod is Ready as soon as the process runs.
    ['kube-apiserver', 0],
    ['kube-controller-manager', turn.latencies.controllerManager],
    ['kube-scheduler', turn.latencies.scheduler],
  ];

  for (const [pod, startMs] of pods) {
    if (run.staticPods[pod] !== undefined) continue;
    updateRun(turn, { staticPods: { ...runOf(turn).staticPods, [pod]: 'pulling' } });
    const image = run.config === undefined ? pod : componentImage(run.config.facts, pod);
    startJob(turn, pod, pullTime(turn, image, turn.latencies.staticPodPull) + startMs);
  }

  if (run.staticPods['kube-apiserver'] === 'running' && isApiUp(cluster.kubernetes, cluster.etcd)) {
    applyManifests(turn);
    publishSecrets(turn);
  }

  reconcileVip(turn, clusterOf(turn) ?? cluster);
}

/** Members find each other through discovery or the endpoint. An endpoint that is the address of no running machine and no Node is assumed to work. */
function canDiscoverPeers(turn: Turn, { kubernetes }: ClusterState): boolean {
  const { config } = runOf(turn);
  if (config === undefined) return false;

  const { isDiscoveryOn, endpoint = '', network } = config.facts;
  const vip = network.vip?.ip;
  if (isDiscoveryOn) return true;
  if (vip !== undefined && endpoint.includes(`//${vip}:`)) return kubernetes.vips[vip]?.owner !== undefined;

  const isEndpoint = (ip: string): boolean => endpoint.includes(`//${ip}:`);
  if (ownAddresses(turn).some(isEndpoint)) return false;

  const holder = Object.keys(turn.world.machines).find((name) =>
    addressesOf(turn, name).some(({ ip }) => isEndpoint(ip)),
  );
  if (holder !== undefined) return kubernetes.apiServers[holder] !== undefined;

  return !Object.values(kubernetes.nodes).some(({ addresses }) => addresses.some(isEndpoint));
}

export function staticPodStarted(turn: Turn, pod: Component): void {
  const { config, staticPods } = runOf(turn);
  recordStart(turn, pod);
  if (config !== undefined) storePulledImage(turn, componentImage(config.facts, pod));

  // The pod crash-loops until its config changes.
  if (config !== undefined && startProblem(config.facts, pod) !== undefined)
    return updateRun(turn, { staticPods: { ...staticPods, [pod]: 'crashing' } });

  updateRun(turn, { staticPods: { ...staticPods, [pod]: 'running' } });
  if (pod === 'kube-apiserver') startJob(turn, 'api-ready', turn.latencies.apiServer);
}

/** An API server bound to a different address runs, but never answers at its node's address. */
export function apiServerReady(turn: Turn): void {
  const cluster = clusterOf(turn);
  const { config, staticPods } = runOf(turn);
  const bound = config?.facts.components['kube-apiserver'].extraArgs['bind-address'] ?? '0.0.0.0';
  if (cluster === undefined || staticPods['kube-apiserver'] !== 'running') return;
  if (!['0.0.0.0', '::', ...ownAddresses(turn)].includes(bound)) return;

  const kubernetes = setApiServer(cluster.kubernetes, turn.name, turn.now);
  updateCluster(turn, {
    ...cluster,
    kubernetes: {
      ...kubernetes,
      manifestsAppliedAt: kubernetes.manifestsAppliedAt ?? turn.now,
      // The control planes install the CNI from their manifests, so the CNI setting in a worker's config is ignored.
      ...(runOf(turn).config?.facts.cni === 'none' ? {} : { cniInstalledAt: kubernetes.cniInstalledAt ?? turn.now }),
    },
  });
}

/** The configured VIP. Undefined if there is none or its link is missing, in which case no election is held. */
function desiredVip(turn: Turn): string | undefined {
  const network = runOf(turn).config?.facts.network;
  const ip = network?.vip?.ip;
  const { links } = networkOf(machineOf(turn), network, turn.world.seed);
  return links.flatMap(({ vips }) => vips).find((vip) => vip === ip);
}

function reconcileVip(turn: Turn, before: ClusterState): void {
  const desiredIp = desiredVip(turn);
  const cluster = withoutOtherVips(turn, before, desiredIp);
  const member = memberOf(cluster.etcd, turn.name);
  if (desiredIp === undefined || member === undefined || member.isLearner || !acceptsWrites(cluster.etcd)) return;

  const vip = cluster.kubernetes.vips[desiredIp];
  if (vip?.owner !== undefined || hasJob(turn, 'vip-claim')) return;

  startJob(turn, 'vip-claim', Math.max(0, (vip?.freeAt ?? 0) - turn.now) + turn.latencies.vipClaim);
}

/** A node releases a VIP as soon as its config no longer has it. */
function withoutOtherVips(turn: Turn, cluster: ClusterState, wanted: string | undefined): ClusterState {
  if (vipsOf(cluster.kubernetes, turn.name).every((ip) => ip === wanted)) return cluster;
  const next = { ...cluster, kubernetes: withoutVips(cluster.kubernetes, turn.name, turn.now) };
  updateCluster(turn, next);
  return next;
}

/** The first control plane to claim the VIP owns it until that node's etcd session ends. */
export function claimVip(turn: Turn): void {
  const cluster = clusterOf(turn);
  const desiredIp = desiredVip(turn);
  if (cluster === undefined || desiredIp === undefined || !hasQuorum(cluster.etcd) || runOf(turn).etcd !== 'running')
    return;

  const { vips } = cluster.kubernetes;
  const vip = vips[desiredIp];
  if (vip?.owner !== undefined || (vip?.freeAt ?? 0) > turn.now) return;

  updateCluster(turn, {
    ...cluster,
    kubernetes: { ...cluster.kubernetes, vips: { ...vips, [desiredIp]: { owner: turn.name, freeAt: 0 } } },
  });
  updateRun(turn, { hadVip: true, apiGeneration: runOf(turn).apiGeneration + 1 });
}

function reconcileNode(turn: Turn): void {
  const cluster = clusterOf(turn);
  const run = runOf(turn);
  if (cluster === undefined || run.kubelet !== 'healthy' || !isApiUp(cluster.kubernetes, cluster.etcd)) return;
  if (run.isolation === 'all' || run.kubeletCa === null || !acceptsWrites(cluster.etcd)) return;

  const node = cluster.kubernetes.nodes[nodeNameOf(turn)];
  if (node === undefined && run.hasRegistered) return;
  if (node === undefined || node.machine !== turn.name || !node.isKubeletUp) {
    if (!hasJob(turn, 'node-register')) startJob(turn, 'node-register', turn.latencies.nodeRegistration);
    return;
  }

  // A kubelet reports a new version or address with its first status.
  const isNodeStatusStale =
    node.kubeletVersion !== kubeletVersionOf(run) || hasNodeIpChanged(node, run.following[NODE_IP]);
  if (isNodeStatusStale && !hasJob(turn, 'node-register'))
    startJob(turn, 'node-register', turn.latencies.nodeRegistration);
  const written = mayWriteNode(turn) ? applyNodeKeys(node, nodeKeysOf(run), turn.now) : node;
  if (written !== node)
    updateCluster(turn, { ...cluster, kubernetes: updateNode(cluster.kubernetes, node.name, written) });
  reconcileFlannel(turn);
  if (!node.hasNetwork && cluster.kubernetes.cniInstalledAt !== undefined && !hasJob(turn, 'cni'))
    startJob(turn, 'cni', turn.latencies.cni);
}

function hasNodeIpChanged({ addresses }: KubernetesNode, started: TrackedComponent | undefined): boolean {
  const [, ...ips] = (started?.started ?? '').split(' ');
  return ips.some((ip) => !addresses.includes(ip));
}

function kubeletVersionOf({ following, config }: Run): string {
  return versionOfImage(following['kubelet']?.image ?? config?.facts.images.kubelet ?? '');
}

export function nodeRegistered(turn: Turn): void {
  const cluster = clusterOf(turn);
  const run = runOf(turn);
  const { config } = run;
  if (cluster === undefined || config === undefined || !isApiUp(cluster.kubernetes, cluster.etcd)) return;

  const name = nodeNameOf(turn);
  recordKubeletJoined(turn);
  const before = cluster.kubernetes.nodes[name];
  const addresses = ownAddresses(turn);
  const live = {
    machine: turn.name,
    addresses,
    isKubeletUp: true,
    bootId: kernelBootId(machineOf(turn), run),
    heardAt: turn.now,
    kubeletVersion: kubeletVersionOf(run),
    talos: run.version.text,
  };
  if (before !== undefined) {
    // Talos uncordons the Node only if Talos itself cordoned it.
    const { [CORDONED_BY_TALOS]: own, ...annotations } = before.annotations;
    const unschedulable = before.unschedulable && own === undefined;
    const proxyAddresses = proxyAddressesIn(live.bootId, before);
    updateCluster(turn, {
      ...cluster,
      kubernetes: updateNode(cluster.kubernetes, name, { ...live, annotations, unschedulable, proxyAddresses }),
    });

    return;
  }

  // After a rename the kubelet registers a new Node, and the old Node is left behind.
  const former = Object.values(cluster.kubernetes.nodes).find(({ machine }) => machine === turn.name);
  const others =
    former?.isKubeletUp === true
      ? updateNode(cluster.kubernetes, former.name, { isKubeletUp: false, heardAt: turn.now })
      : cluster.kubernetes;
  keepPodBridge(turn, name);
  updateCluster(turn, {
    ...cluster,
    kubernetes: registerNode(others, {
      ...live,
      name,
      uid: seededUuid(turn.world.seed, `${turn.name}/node/${name}/${turn.now}`),
      isControlPlane: config.facts.role === 'controlplane',
      kernel: '6.18.33-talos',
      labels: {
        'beta.kubernetes.io/arch': machineOf(turn).definition.arch,
        'beta.kubernetes.io/os': 'linux',
        'kubernetes.io/arch': machineOf(turn).definition.arch,
        'kubernetes.io/hostname': name,
        'kubernetes.io/os': 'linux',
      },
      annotations: {},
      taints: [...config.facts.taints, ...registrationTaints(config.facts)],
      owned: NOTHING_OWNED,
      writers: {},
      podCidr: nextPodRange(others, config.facts.podCidrs[0]),
      registeredAt: turn.now,
      hasNetwork: false,
      unschedulable: false,
    }),
  });
}

function recordKubeletJoined(turn: Turn): void {
  updateRun(turn, { hasRegistered: true });
  const { installation } = machineOf(turn);
  // A kubelet without a certificate starts no pod before the controller manager runs.
  if (publishesRestoredCa(turn) && installation?.kubeletJoinedAt !== undefined)
    updateRun(turn, { hasPodsWithOldCa: true });
  if (installation !== undefined) updateMachine(turn, { installation: { kubeletJoinedAt: turn.now, ...installation } });
}

export function nodeNetworkReady(turn: Turn): void {
  const cluster = clusterOf(turn);
  if (cluster === undefined) return;
  updateCluster(turn, {
    ...cluster,
    kubernetes: updateNode(cluster.kubernetes, nodeNameOf(turn), { hasNetwork: true }),
  });
}
