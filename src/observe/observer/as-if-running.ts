/** Builds the observation of a healthy cluster that matches its file exactly. Used to plan from one revision of the file to another. */
import { declaredVolumes, defaultEphemeral, type DeclaredVolume } from '../../images/disks/volume-documents.ts';
import type { WantedImage } from '../../images/drift.ts';
import { controlPlanes, wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import {
  read,
  type EtcdMember,
  type KernelArguments,
  type KubernetesNodeObservation,
  type NodeObservation,
  type Observation,
  type ObservedVolume,
} from '../facts/observation.ts';
import { kubernetesImages } from '../machine-config/kubernetes-images.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import { STATIC_POD_COMPONENTS, type KubernetesComponentState } from '../facts/kubernetes-components.ts';
import { factsUnread } from './node-facts.ts';
import { addonsAsIfRunning } from './offline-addons.ts';
import { shownArgument } from '../../talos/settings/shown.ts';

export interface RunningFile {
  readonly images: ReadonlyMap<string, WantedImage>;
  readonly configs: ReadonlyMap<string, Pick<WantedConfig, 'config'>>;
  readonly at: number;
}

const SOURCE = 'the earlier revision of the file';
const DISK = 'its disk';

export function asIfRunning(cluster: Cluster, { images, configs, at }: RunningFile): Observation {
  const members = controlPlanes(cluster).map(memberOf);
  const seen = cluster.nodes.map((node) =>
    runningNodeObservation(node, {
      members,
      config: configs.get(node.name)?.config ?? '',
      image: images.get(node.name),
    }),
  );
  const [server = ''] = controlPlanes(cluster).flatMap((node) => wantedIp(node) ?? []);
  const kubernetes = { version: cluster.kubernetes, server, nodes: cluster.nodes.map(nodeOf) };

  return { v: 1, at, nodes: seen, kubernetes: read(kubernetes, SOURCE), platform: addonsAsIfRunning(cluster, SOURCE) };
}

interface SyntheticNodeInput {
  readonly members: readonly EtcdMember[];
  readonly image: WantedImage | undefined;
  readonly config: string;
}

function runningNodeObservation(node: NodeSpec, { members, image, config }: SyntheticNodeInput): NodeObservation {
  const address = wantedIp(node) ?? '';
  const self = members.find(({ hostname }) => hostname === node.name);

  return {
    node: node.name,
    reached: { kind: 'secure', address },
    facts: {
      ...factsUnread('the plan is made from the file alone'),
      identity: read({ ...node.identity, hostname: node.name }, SOURCE),
      talos: read(node.talos, SOURCE),
      stage: read({ stage: 'running', ready: true, unmet: [] }, SOURCE),
      ...(image === undefined ? {} : { schematic: read(image.schematicId, SOURCE) }),
      extensions: read(image?.extensions ?? [], SOURCE),
      kernelArgs: read(argumentsOf(image?.kernelArgs ?? image?.listed?.kernelArgs), SOURCE),
      volumes: read(volumesOf(config), SOURCE),
      configTrial: read({ isTried: false, isWanted: false, changes: 1 }, SOURCE),
      notInEffect: read([], SOURCE),
      ineffective: read([], SOURCE),
      nodeDrift: read([], SOURCE),
      kubernetesParts: read(componentStates(node, config), SOURCE),
      kubernetesNode: read({ ...nodeOf(node), installer: { image: image?.installer, talos: node.talos } }, SOURCE),
      ...(address === '' ? {} : { addresses: read([`${address}/32`], SOURCE) }),
      ...(self === undefined
        ? {}
        : { etcd: read({ kind: 'member', service: 'Running', healthy: true, self, members }, SOURCE) }),
    },
  };
}

/** The components' flags are omitted, since only a running node knows all of them. */
function componentStates({ role }: NodeSpec, config: string): readonly KubernetesComponentState[] {
  const images = kubernetesImages(config);
  const names =
    role === 'worker' ? (['kubelet'] as const) : ([...STATIC_POD_COMPONENTS, 'kubelet', 'kube-proxy'] as const);

  return names.flatMap((name) => {
    const image = images.get(name);
    return image === undefined ? [] : { name, wantedImage: image, runningImage: image, isReady: true };
  });
}

function argumentsOf(args: readonly string[] = []): KernelArguments {
  const shown = args.map(shownArgument);
  return { commandLine: shown, ofSchematic: shown };
}

/** Every node has EPHEMERAL, even if its config does not declare it. */
function volumesOf(config: string): readonly ObservedVolume[] {
  const declared = declaredVolumes(config).map(volumeOf);
  const isNamed = declared.some(({ id }) => id === 'EPHEMERAL');
  return isNamed ? declared : [...declared, volumeOf(defaultEphemeral(false))];
}

function volumeOf({ id, type, isEncrypted, filesystem, maxSizeBytes, minSizeBytes }: DeclaredVolume): ObservedVolume {
  if (type === 'directory') return { id, phase: 'ready', type, mountedAt: SOURCE, isEncrypted };

  const sizeBytes = maxSizeBytes ?? minSizeBytes;
  return {
    id,
    phase: 'ready',
    type,
    location: type === 'disk' ? DISK : SOURCE,
    disk: DISK,
    mountedAt: SOURCE,
    isEncrypted,
    filesystem,
    sizeBytes: sizeBytes === undefined ? undefined : Number(sizeBytes),
  };
}

function memberOf({ name }: NodeSpec, index: number): EtcdMember {
  return { id: String(index + 1).padStart(16, '0'), hostname: name, learner: false, peerUrls: [] };
}

function nodeOf(node: NodeSpec): KubernetesNodeObservation {
  return {
    name: node.name,
    internalIps: [wantedIp(node) ?? []].flat(),
    kubelet: node.kubernetes,
    ready: true,
    waitsForCni: false,
    schedulable: true,
  };
}
