/** Resources about the cluster, etcd and Kubernetes as the node sees them. */
import { bootstrapManifests } from '../../cluster/bootstrap-manifests.ts';
import { readinessOf } from '../../cluster/kubernetes.ts';
import { defaultEtcdImage, existsIn } from '../../versions.ts';
import { COMPONENTS, componentImage, componentSpec, componentVersion, type Component } from '../component-config.ts';
import type { ConfigFacts } from '../config.ts';
import type { Run } from '../state.ts';
import { nodeKeysOf } from '../node-keys.ts';
import { treeAt } from '../tree.ts';
import { clusterViews, type MachineView } from '../view.ts';
import { memberProto, type MemberSpec } from './health-protos.ts';
import { componentProto, kubeletProto, manifestProto, staticPodProto } from './kubernetes-protos.ts';
import { nodeIdentity } from './node.ts';
import { isRunningView, singleResource, type Projection, type ResourceDraft, type RunningView } from './resource.ts';

export const CLUSTER_PROJECTIONS: Readonly<Record<string, Projection>> = {
  'Members.cluster.talos.dev': (view) =>
    view.run.config?.facts.isComplete === true ? knownViews(view).map(memberDraft) : [],
  'Affiliates.cluster.talos.dev': (view) =>
    view.run.config?.facts.isComplete === true
      ? knownViews(view).map((other) => ({
          ...memberDraft(other),
          id: nodeIdentity(other),
          owner: 'cluster.LocalAffiliateController',
        }))
      : [],
  'Identities.cluster.talos.dev': (view) =>
    singleResource('local', 'cluster.NodeIdentityController', { nodeId: nodeIdentity(view) }),
  'Infos.cluster.talos.dev': ({ run }) =>
    run.config?.facts.isComplete === true
      ? singleResource('current', 'cluster.InfoController', {
          clusterId: run.config.facts.clusterId,
          clusterName: run.config.facts.clusterName,
        })
      : [],
  'EtcdMembers.etcd.talos.dev': ({ run, member }) =>
    run.etcd === 'running' && run.services['etcd']?.healthy === true && member !== undefined
      ? singleResource('local', 'etcd.MemberController', { memberID: member.id })
      : [],
  'EtcdSpecs.etcd.talos.dev': (view) =>
    controlPlane(view, () =>
      singleResource('etcd', 'etcd.SpecController', {
        name: view.network.hostname,
        advertisedAddresses: ownIps(view),
        listenPeerAddresses: ['0.0.0.0'],
        listenClientAddresses: ['0.0.0.0'],
        image: view.run.config?.facts.images.etcd ?? defaultEtcdImage(view.run.version),
        extraArgs: {},
      }),
    ),
  'EtcdConfigs.etcd.talos.dev': (view) =>
    controlPlane(view, () =>
      singleResource('etcd', 'etcd.ConfigController', {
        advertiseExcludeSubnets: [],
        listenExcludeSubnets: [],
        image: view.run.config?.facts.images.etcd ?? defaultEtcdImage(view.run.version),
        extraArgs: {},
      }),
    ),
  'PKIStatuses.etcd.talos.dev': (view) =>
    controlPlane(view, () => singleResource('etcd', 'etcd.PKIController', { ready: true, version: '1' })),
  'Nodenames.kubernetes.talos.dev': ({ run, network }) =>
    run.config?.facts.isComplete === true
      ? singleResource('nodename', 'k8s.NodenameController', {
          nodename: network.hostname,
          hostnameVersion: '1',
          skipNodeRegistration: false,
        })
      : [],
  'NodeStatuses.kubernetes.talos.dev': (view) => {
    const { node } = view;
    if (node === undefined) return [];

    return singleResource(node.name, 'k8s.NodeStatusController', {
      nodename: node.name,
      nodeReady: readinessOf(node, view.now, view.latencies.nodeMonitorGrace) === 'True',
      unschedulable: node.unschedulable,
      labels: node.labels,
      annotations: node.annotations,
      podCIDRs: [node.podCidr],
    });
  },
  'NodeLabelSpecs.k8s.talos.dev': ({ run }) => keySpecs('k8s.NodeLabelSpecController', nodeKeysOf(run).labels),
  'NodeAnnotationSpecs.k8s.talos.dev': ({ run }) =>
    keySpecs('k8s.NodeAnnotationSpecController', nodeKeysOf(run).annotations),
  'NodeTaintSpecs.k8s.talos.dev': ({ run }) =>
    nodeKeysOf(run).taints.map(({ key, effect, value = '' }) => ({
      id: key,
      owner: 'k8s.NodeTaintSpecController',
      spec: { key, effect, value },
    })),
  'NodeIPs.kubernetes.talos.dev': (view) =>
    view.run.config?.facts.isComplete === true
      ? singleResource('kubelet', 'k8s.NodeIPController', { addresses: ownIps(view) })
      : [],
  'KubeletSpecs.kubernetes.talos.dev': kubeletSpecs,
  'StaticPods.kubernetes.talos.dev': (view) =>
    view.run.etcd === 'running'
      ? controlPlane(view, ({ run: { config } }) =>
          COMPONENTS.flatMap((id) => (config === undefined ? [] : staticPodDraft(view, id, config.facts))),
        )
      : [],
  'StaticPodStatuses.kubernetes.talos.dev': (view) =>
    COMPONENTS.filter((name) => view.run.staticPods[name] !== undefined).map((name) => ({
      id: `kube-system/${name}-${view.network.hostname}`,
      owner: 'k8s.KubeletStaticPodController',
      spec: podStatus(name, view.run),
    })),
  'APIServerConfigs.kubernetes.talos.dev': (view) => componentConfig(view, 'kube-apiserver'),
  'ControllerManagerConfigs.kubernetes.talos.dev': (view) => componentConfig(view, 'kube-controller-manager'),
  'SchedulerConfigs.kubernetes.talos.dev': (view) => componentConfig(view, 'kube-scheduler'),
  'KubePrismStatuses.kubernetes.talos.dev': ({ run, cluster }) =>
    run.config?.facts.isComplete === true
      ? singleResource('k8s-loadbalancer', 'k8s.KubePrismController', {
          host: '127.0.0.1:7445',
          healthy: Object.keys(cluster?.kubernetes.apiServers ?? {}).length > 0,
        })
      : [],
  'BootstrapManifestsConfigs.kubernetes.talos.dev': (view) =>
    controlPlane(view, ({ run: { config } }) =>
      singleResource('manifests', 'k8s.ControlPlaneBootstrapManifestsController', {
        proxyEnabled: config?.facts.hasProxy,
        proxyImage: config?.facts.images.proxy,
        coreDNSEnabled: config?.facts.hasCoreDns,
        flannelEnabled: config?.facts.cni === 'flannel',
      }),
    ),
  'Manifests.kubernetes.talos.dev': (view) =>
    controlPlane(view, ({ run: { config, version } }) =>
      config === undefined
        ? []
        : bootstrapManifests(config.facts, version).map(({ id, objects }) => ({
            id,
            owner: 'k8s.ManifestController',
            spec: objects,
            proto: manifestProto(objects),
          })),
    ),
  'ManifestStatuses.kubernetes.talos.dev': (view) =>
    view.cluster?.kubernetes.manifestsAppliedAt === undefined
      ? []
      : controlPlane(view, () =>
          singleResource('manifests', 'k8s.ManifestApplyController', {
            manifestsApplied: [
              '00-kubelet-bootstrapping-token',
              '01-csr-node-bootstrap',
              '05-flannel',
              '10-kube-proxy',
              '11-core-dns',
            ],
          }),
        ),
  'Endpoints.kubernetes.talos.dev': (view) =>
    view.run.config?.facts.isComplete === true
      ? singleResource('controlplane', 'k8s.StaticEndpointController', {
          addresses: knownViews(view)
            .filter((other) => other.run.config?.facts.role === 'controlplane')
            .flatMap(ownIps),
          hosts: [],
        })
      : [],
  'OSRootSecrets.secrets.talos.dev': ({ run }) => {
    const ca = run.config?.facts.talosCa;
    if (ca === undefined) return [];

    const encode = (pem: string | undefined): string => Buffer.from(pem ?? '').toString('base64');
    return singleResource('os', 'secrets.RootOSController', {
      issuingCA: { crt: encode(ca.crt), key: encode(ca.key) },
      acceptedCAs: [ca.crt, ...(run.config?.facts.acceptedCas ?? [])].map((crt) => ({ crt: encode(crt) })),
      certSANIPs: [],
      certSANDNSNames: run.config?.facts.certSans ?? [],
    });
  },
};

/** The address that the cluster knows the node by. */
export function ownIps(view: MachineView): readonly string[] {
  return view.network.addresses
    .filter((address) => address.source !== 'vip')
    .map((address) => address.ip)
    .slice(0, 1);
}

/** The machines that this node knows: the whole cluster with discovery on, otherwise only itself. */
export function knownViews(view: RunningView): readonly RunningView[] {
  if (view.run.config?.facts.isDiscoveryOn === false) return [view];
  return clusterViews(view).filter(isRunningView);
}

function memberDraft(view: RunningView): ResourceDraft {
  const member: MemberSpec = {
    nodeId: nodeIdentity(view),
    addresses: ownIps(view),
    hostname: view.network.hostname,
    machineType: view.run.config?.facts.role ?? 'worker',
    operatingSystem: `Talos (${view.run.version.text})`,
  };
  const controlPlane = member.machineType === 'controlplane' ? { port: 6443 } : undefined;

  return {
    id: member.hostname,
    owner: 'cluster.MemberController',
    spec: { ...member, controlPlane },
    proto: memberProto(member),
  };
}

function controlPlane(
  view: RunningView,
  make: (view: RunningView) => readonly ResourceDraft[],
): readonly ResourceDraft[] {
  return view.run.config?.facts.isComplete === true && view.run.config.facts.role === 'controlplane' ? make(view) : [];
}

/** A component's config resources. Since Talos 1.14, static pods are built from the variant with the prefix `final-`. */
function componentConfig(view: RunningView, component: Component): readonly ResourceDraft[] {
  return controlPlane(view, ({ run: { config, version } }) => {
    if (config === undefined) return [];

    const draft = {
      owner: 'k8s.ControlPlaneController',
      spec: componentSpec(config.facts, component),
      version: componentVersion(config.facts, component),
      proto: componentProto(component, componentImage(config.facts, component)),
    };
    const ids = existsIn(version, 14) ? [component, `final-${component}`] : [component];

    return ids.map((id) => ({ id, ...draft }));
  });
}

function kubeletSpecs(view: RunningView): readonly ResourceDraft[] {
  const { config } = view.run;
  if (config?.facts.isComplete !== true) return [];

  const { images, kubelet, dnsDomain } = config.facts;
  const args = [
    `--hostname-override=${view.network.hostname}`,
    `--node-ip=${ownIps(view).join(',')}`,
    ...Object.entries(kubelet.extraArgs).map(([name, value]) => `--${name}=${value}`),
  ];
  const spec = {
    image: images.kubelet,
    args,
    expectedNodename: view.network.hostname,
    config: {
      apiVersion: 'kubelet.config.k8s.io/v1beta1',
      kind: 'KubeletConfiguration',
      clusterDomain: dnsDomain,
      ...withoutZeroValues({ ...treeAt(kubelet.rest, 'extraConfig'), ...treeAt(kubelet.rest, 'config') }),
    },
  };
  const proto = kubeletProto(images.kubelet, args);

  return timestampedDraft(view, 'kubelet', 'k8s.KubeletSpecController', spec).map((draft) => ({ ...draft, proto }));
}

/** Drops zero values, as Talos does when it serialises the settings through the typed KubeletConfiguration. */
function withoutZeroValues(settings: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    Object.entries(settings).filter(([, value]) => value !== 0 && value !== false && value !== ''),
  );
}

function staticPodDraft(view: RunningView, id: Component, facts: ConfigFacts): readonly ResourceDraft[] {
  const pod = staticPod(id, facts);
  const proto = staticPodProto(pod);
  return timestampedDraft(view, id, 'k8s.ControlPlaneStaticPodController', pod).map((draft) => ({ ...draft, proto }));
}

/** A component's input resource, stamped with the time of its last change. */
function timestampedDraft({ run }: RunningView, id: string, owner: string, spec: unknown): readonly ResourceDraft[] {
  return [{ id, owner, spec, updatedMs: run.following[id]?.wantedAt }];
}

function keySpecs(owner: string, keys: Readonly<Record<string, string>>): readonly ResourceDraft[] {
  return Object.entries(keys).map(([key, value]) => ({ id: key, owner, spec: { key, value } }));
}

function staticPod(name: Component, facts: ConfigFacts): Readonly<Record<string, unknown>> {
  const args = Object.entries(facts.components[name].extraArgs).map(([key, value]) => `--${key}=${value}`);
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      annotations: { 'talos.dev/config-version': String(componentVersion(facts, name)) },
      labels: { component: name, 'k8s-app': name, tier: 'control-plane' },
      name,
      namespace: 'kube-system',
    },
    spec: {
      containers: [{ name, image: componentSpec(facts, name)['image'], command: [`/usr/local/bin/${name}`, ...args] }],
      hostNetwork: true,
      priorityClassName: 'system-cluster-critical',
    },
  };
}

/** The status that the kubelet reports. It describes the running container, not the desired one. */
function podStatus(name: Component, { staticPods, following }: Run): Readonly<Record<string, unknown>> {
  const isRunning = staticPods[name] === 'running';
  const status = isRunning ? 'True' : 'False';
  const { startedAt, firstStartedAt, image = '' } = following[name] ?? {};
  const [startedText, startTime] = [startedAt, firstStartedAt].map((at) =>
    at === undefined ? undefined : `${new Date(at).toISOString().slice(0, 19)}Z`,
  );
  const reason = staticPods[name] === 'crashing' ? 'CrashLoopBackOff' : 'ContainerCreating';

  return {
    phase: isRunning ? 'Running' : 'Pending',
    ...(startTime === undefined ? {} : { startTime }),
    conditions: ['Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map((type) => ({
      type,
      status: type === 'PodScheduled' ? 'True' : status,
    })),
    containerStatuses: [
      {
        name,
        image,
        ready: isRunning,
        state: isRunning ? { running: { startedAt: startedText } } : { waiting: { reason } },
      },
    ],
  };
}
