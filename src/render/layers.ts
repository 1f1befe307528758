/**
 * The layers that a node's machine config is made of, in order: Talos' own generated config, what each part of the spec asks for, the
 * person's patches from cluster to node (docs/design/02). Pure data; merging is `render.ts`, origins are `provenance.ts`.
 */
import { isAtLeastMinor } from '../catalog/version.ts';
import { tablesOf, type TalosMinor } from '../catalog/versions.ts';
import { kubeletImage } from '../talos/generate/images.ts';
import { deletedKinds } from './deleted-documents.ts';
import type { Cluster, NodeSpec, Patch } from '../spec/model.ts';
import type { ResolvedFeature } from '../spec/node-features.ts';
import { filledPatch, variablesIn } from '../spec/patch-variables.ts';
import { documentsFor } from '../talos/generate/generate.ts';
import type { GenerateInput, GenerateOptions } from '../talos/generate/input.ts';
import type { Document } from '../talos/documents-text.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { isLinkKind, type LegacyField } from './legacy-fields.ts';
import type { Setting } from './setting.ts';
import { clusterSettings } from './settings/cluster.ts';
import { featureSettings } from './settings/features.ts';
import { hardwareSettings, type NodeImage } from './settings/hardware.ts';
import { installSetting } from './settings/install.ts';
import { hostnameSetting, linkSetting, resolverSetting, timeSetting } from './settings/network.ts';
import { registrationSetting } from './settings/registration.ts';
import { volumeSettings } from './settings/volumes.ts';

export interface RenderInput {
  readonly cluster: Cluster;
  readonly node: NodeSpec;
  readonly bundle: SecretsBundle;
  readonly image: NodeImage;
  /** All of the cluster's features, with secrets or samples in place of references. */
  readonly features: readonly ResolvedFeature[];
  /** With what features hold back from a node that comes up. */
  readonly hasHeldBack?: boolean;
  /** Settings to write as fields of the first document, although this Talos has a document for them. */
  readonly legacyFields?: readonly LegacyField[];
}

export interface Layers {
  readonly minor: TalosMinor;
  /** The config that Talos' generator makes for this version and these options. */
  readonly base: readonly Document[];
  readonly settings: readonly Setting[];
  readonly patches: readonly Patch[];
}

export function layersOf(input: RenderInput): Layers {
  const { cluster, node, bundle } = input;
  const minor = tablesOf(node.talos).minor;
  const base = documentsFor(generateInput(cluster, node, bundle), node.role);
  return { minor, base, settings: settingsOf(input, minor), patches: filledPatches(node, input.features) };
}

function filledPatches({ patches }: NodeSpec, features: readonly ResolvedFeature[]): readonly Patch[] {
  const variables = variablesIn(features);
  return variables.size === 0
    ? patches
    : patches.map((patch) => ({ ...patch, text: filledPatch(patch.text, variables) }));
}

/** The input of Talos' generator. */
export function generateInput(cluster: Cluster, node: NodeSpec, bundle: SecretsBundle): GenerateInput {
  return {
    clusterName: cluster.name,
    endpoint: cluster.endpoint.url,
    bundle,
    talos: node.talos,
    kubernetes: node.kubernetes,
    options: generateOptions(cluster, node),
  };
}

/** The further settings of the spec, in the order of application; only settings that have an effect. */
export function settingsOf(input: RenderInput, minor: TalosMinor): readonly Setting[] {
  const { cluster, node, image, legacyFields = [] } = input;
  const formOf = (field: LegacyField): TalosMinor => (legacyFields.includes(field) ? '1.11' : minor);
  const settings: readonly Setting[] = [
    hostnameSetting(node, minor),
    installSetting(node, image, minor),
    linkSetting(cluster, node, legacyFields.length > 0 && !hasLinkDocuments(node) ? formOf('interfaces') : minor),
    resolverSetting(cluster, node, formOf('nameservers')),
    timeSetting(node, formOf('time')),
    ...hardwareSettings(node, image, minor),
    ...featureSettings(input, minor),
    ...volumeSettings(node),
    registrationSetting(node, minor),
    kubeletImageSetting(node, minor),
    ...clusterSettings(cluster, node, minor),
  ];
  return settings.filter((setting) => setting.fragments.length > 0);
}

/** Such a document may name a link by its alias, which only the documents have. */
function hasLinkDocuments(node: NodeSpec): boolean {
  return node.patches.some(({ text }) =>
    [...text.matchAll(/\bkind"?: *"?(\w+)/g)].some(([, kind = '']) => isLinkKind(kind)),
  );
}

/** Extra mounts of the kubelet need `machine.kubelet` in the place of its document. Without an image there, Talos would run a version of its own choice. */
function kubeletImageSetting(node: NodeSpec, minor: TalosMinor): Setting {
  const isDeleted = isAtLeastMinor(minor, '1.14') && deletedKinds(node).includes('KubeletConfig');
  const image = kubeletImage({ kubernetes: node.kubernetes.replace(/^v/, '') });
  return { from: ['kubernetes'], fragments: isDeleted ? [{ machine: { kubelet: { image } } }] : [] };
}

function generateOptions(cluster: Cluster, node: NodeSpec): GenerateOptions {
  const { network } = cluster;
  return {
    certSANs: certificateNames(cluster, node),
    keepsAescbc: true,
    dnsDomain: network.domain,
    podSubnets: network.pods,
    serviceSubnets: network.services,
    discovery: network.discovery,
    kubeSpan: network.kubeSpan,
    allowSchedulingOnControlPlanes: cluster.scheduleOnControlPlanes,
    servesLoadBalancers: node.servesLoadBalancers === true,
  };
}

/**
 * Everything by which the API of Talos and of Kubernetes may be called: the VIP and an endpoint outside are on no node's links, so that
 * Talos would not put them into its certificates by itself.
 */
function certificateNames(cluster: Cluster, node: NodeSpec): readonly string[] {
  const shared =
    node.role === 'controlplane'
      ? [cluster.endpoint.host, ...(cluster.network.vip === undefined ? [] : [cluster.network.vip])]
      : [];
  return [...new Set([...shared, ...cluster.certSANs, ...node.certSANs])];
}
