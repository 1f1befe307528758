/**
 * Restarts components after a config change: the kubelet (k8s/kubelet_service.go), static pods (k8s/control_plane_static_pod.go) and extension
 * services (runtime/extension_service.go). Until its restart, each runs with its old config.
 */
import { setApiServer } from '../cluster/kubernetes.ts';
import { seededHex } from '../seeded.ts';
import { componentImage, COMPONENTS, componentVersion, type Component } from './component-config.ts';
import type { ConfigFacts } from './config.ts';
import { listenSubnetsIn, CERTIFICATE_NAMES, NODE_IP, desiredNodeIdentity } from './follow-place.ts';
import { hugePagesOf } from './remembered.ts';
import { setService } from './services.ts';
import { at, textAt, treeAt } from './tree.ts';
import { clusterOf, endJob, hasJob, machineNow, runOf, startJob, updateCluster, updateRun, type Turn } from './turn.ts';
import { acceptedTokens, type KubernetesSecrets } from './config-secrets.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { failKubelet } from './kubelet.ts';
import { hasEtcdControllers } from '../versions.ts';
import { restartEtcd } from './etcd-controllers.ts';

/** The delay before controllers react to a config change. */
const CONTROLLER_DELAY_MS = 500;
const RUNTIME_RESTART_MS = 2_000;

/** A service or static pod that restarts when its config changes. Extension services are keyed by id. Times use the machine's clock. */
export interface TrackedComponent {
  /** The config version that the component should run. */
  readonly wanted: string;
  /** When `wanted` last changed. */
  readonly wantedAt: number;
  /** The config version that the component started with. Absent before it starts. */
  readonly started?: string;
  readonly startedAt?: number;
  /** The first start in this boot. The kubelet keeps this as `startTime` when it replaces a static pod. */
  readonly firstStartedAt?: number;
  /** True if the config has changed since the start. Talos then restarts the component, even if the change was reverted at once. */
  readonly isBehind?: boolean;
  /** The running image (kubelet and static pods only). */
  readonly image?: string;
  /** The secrets loaded at startup (API server only). */
  readonly secrets?: KubernetesSecrets;
  /** The pod limit (kubelet only). */
  readonly maxPods?: string;
  /** The huge pages that it has found (kubelet only). */
  readonly hugePages?: string;
}

export type TrackedComponents = Readonly<Record<string, TrackedComponent>>;

export function reconcileComponentConfigs(turn: Turn): void {
  recordDesiredVersions(turn);
  if (runOf(turn).kubelet !== 'down')
    for (const componentId of [NODE_IP, CERTIFICATE_NAMES])
      if (runOf(turn).following[componentId]?.started === undefined) recordStart(turn, componentId);

  const { services, following } = runOf(turn);
  if (services['etcd'] !== undefined && following['etcd']?.started === undefined) recordStart(turn, 'etcd');

  const outdated = outdatedComponents(turn);
  if (outdated.some((componentId) => !isPod(componentId)) && !hasJob(turn, 'follow-config'))
    startJob(turn, 'follow-config', CONTROLLER_DELAY_MS);
  if (outdated.some(isPod) && !hasJob(turn, 'follow-pods')) startJob(turn, 'follow-pods', turn.latencies.podSync);
}

function outdatedComponents(turn: Turn): readonly string[] {
  return Object.entries(runOf(turn).following).flatMap(([componentId, { isBehind }]) =>
    isBehind === true ? componentId : [],
  );
}

function isPod(componentId: string): boolean {
  return COMPONENTS.some((name) => name === componentId);
}

export function replaceChangedPods(turn: Turn): void {
  for (const pod of outdatedComponents(turn).filter(isPod)) restartPod(turn, pod);
}

function recordDesiredVersions(turn: Turn): void {
  const { config, following } = runOf(turn);
  if (config === undefined) return;

  const all = { ...desiredVersions(config.facts), ...desiredNodeIdentity(turn, following[CERTIFICATE_NAMES]?.wanted) };
  const changed = Object.entries(all).filter(([componentId, wanted]) => following[componentId]?.wanted !== wanted);
  if (changed.length === 0) return;

  const wantedAt = machineNow(turn);
  const updates = changed.map(([componentId, wanted]) => {
    const own = following[componentId];
    return [componentId, { ...own, wanted, wantedAt, isBehind: own?.started !== undefined }] as const;
  });
  updateRun(turn, { following: { ...following, ...Object.fromEntries(updates) } });
}

export function recordStart(turn: Turn, componentId: string): void {
  recordDesiredVersions(turn);
  const { following, config } = runOf(turn);
  const own = following[componentId];
  if (own === undefined) return;

  const image = config === undefined ? undefined : imageOf(config.facts, componentId);
  const started = {
    ...own,
    started: own.wanted,
    startedAt: machineNow(turn),
    firstStartedAt: own.firstStartedAt ?? machineNow(turn),
    isBehind: false,
    ...(image === undefined ? {} : { image }),
    ...(componentId === 'kube-apiserver' && config !== undefined
      ? { secrets: { ...config.facts.secrets.kubernetes, tokens: acceptedTokens(config.facts.documents) } }
      : {}),
    ...(componentId === 'kubelet' && config !== undefined
      ? { maxPods: maxPodsOf(config.facts), hugePages: hugePagesOf(config.facts) }
      : {}),
  };
  updateRun(turn, { following: { ...following, [componentId]: started } });
}

export function restartChanged(turn: Turn): void {
  if (outdatedComponents(turn).includes('cri')) restartRuntime(turn);
  for (const componentId of outdatedComponents(turn)) {
    if (componentId === 'kubelet') restartKubelet(turn);
    else if (componentId === 'etcd') {
      recordStart(turn, componentId);
      if (hasEtcdControllers(runOf(turn).version)) restartEtcd(turn);
    } else if (componentId === NODE_IP) {
      recordStart(turn, componentId);
      restartKubelet(turn);
    } else if (componentId === CERTIFICATE_NAMES) {
      recordStart(turn, componentId);
      for (const pod of COMPONENTS) if (runOf(turn).staticPods[pod] !== undefined) restartPod(turn, pod);
    } else if (componentId.startsWith('ext-')) restartExtension(turn, componentId);
  }
}

function imageOf(facts: ConfigFacts, componentId: string): string | undefined {
  if (componentId === 'kubelet') return facts.images.kubelet;
  const component = COMPONENTS.find((name) => name === componentId);
  return component === undefined ? undefined : componentImage(facts, component);
}

/** The kubelet's pod limit. The `max-pods` argument overrides the config file. */
function maxPodsOf({ kubelet: { extraArgs, rest } }: ConfigFacts): string {
  const written = at(rest, 'extraConfig', 'maxPods') ?? at(rest, 'config', 'maxPods');
  return extraArgs['max-pods'] ?? String(typeof written === 'number' && written > 0 ? written : 110);
}

/** Before 1.14, containerd reads its config only at boot. */
function restartRuntime(turn: Turn): void {
  recordStart(turn, 'cri');
  if (!isAtLeastMinor(runOf(turn).version.text, '1.14')) return;
  setService(turn, 'cri', 'Stopping', 'Sending SIGTERM to Process(["/bin/containerd"])');
  startJob(turn, 'cri', RUNTIME_RESTART_MS);
}

function restartKubelet(turn: Turn): void {
  const { cri, kubelet } = runOf(turn).services;
  if (cri?.state === 'Stopping' || kubelet?.state === 'Failed') {
    recordStart(turn, 'kubelet');
    return failKubelet(turn);
  }

  const { following, config, staticPods } = runOf(turn);
  const [was, is] = [following['kubelet']?.image, config?.facts.images.kubelet].map(
    (image) => /:v\d+\.\d+/.exec(image ?? '')?.[0],
  );
  if (was !== is && staticPods['kube-apiserver'] !== undefined) restartPod(turn, 'kube-apiserver');
  setService(turn, 'kubelet', 'Stopping', 'Sending SIGTERM to task kubelet (PID 201, container kubelet)');
  setService(turn, 'kubelet', 'Running', 'Started task kubelet (PID 2077) for container kubelet');
  updateRun(turn, { kubelet: 'running', hasRegistered: false });
  recordStart(turn, 'kubelet');
  startJob(turn, 'kubelet', turn.latencies.kubelet);
}

function restartExtension(turn: Turn, id: string): void {
  if (runOf(turn).services[id]?.state !== 'Running') return recordStart(turn, id);
  setService(turn, id, 'Stopping', `Sending SIGTERM to task ${id}`);
  setService(turn, id, 'Running', `Started task ${id} (PID 2078) for container ${id}`);
  recordStart(turn, id);
}

export function stopStaticPods(turn: Turn): void {
  for (const pod of Object.keys(runOf(turn).staticPods)) {
    endJob(turn, pod);
    restartPod(turn, pod);
  }
}

/** Stops the pod. `reconcile` starts it again. */
function restartPod(turn: Turn, pod: string): void {
  const { staticPods, following } = runOf(turn);
  const { [pod]: _, ...others } = staticPods;
  const { wanted = '', wantedAt = 0, firstStartedAt } = following[pod] ?? {};
  const replaced = { wanted, wantedAt, firstStartedAt };
  updateRun(turn, { staticPods: others, following: { ...following, [pod]: replaced } });
  if (pod === 'kube-apiserver') endJob(turn, 'api-ready');
  const cluster = clusterOf(turn);
  if (pod === 'kube-apiserver' && cluster !== undefined)
    updateCluster(turn, { ...cluster, kubernetes: setApiServer(cluster.kubernetes, turn.name, undefined) });
}

/** Cached per config, since the versions are needed after every state change. */
const versionsCache = new WeakMap<ConfigFacts, Readonly<Record<string, string>>>();

function desiredVersions(facts: ConfigFacts): Readonly<Record<string, string>> {
  const wanted = versionsCache.get(facts) ?? versionsIn(facts);
  versionsCache.set(facts, wanted);
  return wanted;
}

/** The API server's config version also changes when the scheduler's config does (k8s/render_config_static_pods.go). */
function podVersion(facts: ConfigFacts, pod: Component): string {
  const versionedPods = pod === 'kube-apiserver' ? [pod, 'kube-scheduler' as const] : [pod];
  // All three pods carry the version of the Kubernetes secrets (k8s/control_plane_static_pod.go).
  const secrets = seededHex('secrets', JSON.stringify(facts.secrets.kubernetes), 4);
  const tokens =
    pod === 'kube-apiserver' ? [seededHex('tokens', JSON.stringify(acceptedTokens(facts.documents)), 4)] : [];
  return [...versionedPods.map((componentId) => componentVersion(facts, componentId)), secrets, ...tokens].join('/');
}

/** The component config version that a static pod started with. This is the first segment of `podVersion`. */
export function startedVersion(pod: TrackedComponent | undefined): string | undefined {
  return pod?.started?.split('/')[0];
}

function versionsIn(facts: ConfigFacts): Readonly<Record<string, string>> {
  const pods = facts.role === 'worker' ? [] : COMPONENTS.map((pod) => [pod, podVersion(facts, pod)]);
  const documents = facts.documents.filter((document) => at(document, 'kind') === 'ExtensionServiceConfig');
  const extensions = documents.map((document) => [
    `ext-${textAt(document, 'name') ?? ''}`,
    seededHex('extension-config', JSON.stringify(document), 4),
  ]);

  return Object.fromEntries([
    [
      'kubelet',
      seededHex('kubelet-spec', JSON.stringify([facts.images.kubelet, facts.kubelet, facts.secrets.kubelet]), 4),
    ],
    ['cri', seededHex('cri-config', JSON.stringify(facts.documents.flatMap(runtimeSettings)), 4)],
    [
      'etcd',
      seededHex(
        'etcd-spec',
        JSON.stringify([facts.images.etcd, facts.etcdArgs, facts.etcdCa?.crt, listenSubnetsIn(facts)]),
        4,
      ),
    ],
    ...pods,
    ...extensions,
  ]);
}

/** What a document adds to containerd's config. A login is the same in both of its forms. */
function runtimeSettings(document: unknown): readonly unknown[] {
  const login = (host: unknown, auth: unknown): unknown => [
    host,
    ...['username', 'password', 'auth', 'identityToken'].map((key) => at(auth, key)),
  ];
  const kind = textAt(document, 'kind');
  if (kind === 'RegistryAuthConfig') return [login(at(document, 'name'), document)];
  if (kind === 'CRICustomizationConfig' || kind === 'CRIBaseRuntimeSpecConfig') return [document];

  return Object.entries(treeAt(document, 'machine', 'registries', 'config'))
    .filter(([, registry]) => at(registry, 'auth') !== undefined)
    .map(([host, registry]) => login(host, at(registry, 'auth')));
}
