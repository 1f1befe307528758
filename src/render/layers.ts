/**
 * The layers of a node's machine config, in order: Talos' generated config, the spec's settings, and the user's patches from cluster level to
 * node level (docs/design/02). This is pure data; see `render.ts` for merging and `provenance.ts` for origins.
 */
import { memoizeByObject } from '../base/once.ts';
import { compareVersions, isAtLeastMinor, minorOf } from '../catalog/version.ts';
import { releaseWithTables, type TalosMinor } from '../catalog/versions.ts';
import { kubeletImage } from '../talos/generate/images.ts';
import { hasKubeletFields } from '../spec/deleted-documents.ts';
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
import { patchedValues } from '../spec/patched.ts';
import { nodeMaskSetting } from './settings/node-masks.ts';

export interface RenderInput {
  readonly cluster: Cluster;
  readonly node: NodeSpec;
  readonly bundle: SecretsBundle;
  readonly image: NodeImage;
  /** All of the cluster's features, with secrets or samples in place of references. */
  readonly features: readonly ResolvedFeature[];
  /** Whether to include the feature settings that are deferred during a node's bring-up. */
  readonly hasHeldBack?: boolean;
  /** Settings to write as v1alpha1 fields, even though this Talos version has separate documents for them. */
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
  const minor = releaseWithTables(node.talos).minor;
  const base = documentsFor(generateInput(cluster, node, bundle), node.role);
  return { minor, base, settings: settingsOf(input, minor), patches: filledPatches(node, variablesIn(input.features)) };
}

export function filledPatches({ patches }: NodeSpec, variables: ReadonlyMap<string, string>): readonly Patch[] {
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
    // Early pre-releases of Talos 1.15 lack the documents that its release generates.
    contract: minorOf(node.talos) === '1.15' && compareVersions(node.talos, '1.15.0') < 0 ? '1.14' : undefined,
    kubernetes: node.kubernetes,
    options: generateOptions(cluster, node),
  };
}

/** The cluster file settings that are merged into the generated config, in order. Empty settings are omitted. */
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
    ...volumeSettings(node, input.features),
    registrationSetting(node, minor),
    kubeletImageSetting(node, minor),
    nodeMaskSetting(cluster, node, minor),
    ...clusterSettings(cluster, node, minor),
  ];

  return settings.filter((setting) => setting.fragments.length > 0);
}

/**
 * True if a patch has a link document. Links must then be rendered as documents, because the patch may refer to a link alias, which v1alpha1
 * lacks.
 */
function hasLinkDocuments(node: NodeSpec): boolean {
  return patchedValues(node).some(({ kind }) => isLinkKind(kind));
}

/** Extra kubelet mounts need `machine.kubelet` instead of KubeletConfig. The image must then be set there, or Talos picks its own version. */
function kubeletImageSetting(node: NodeSpec, minor: TalosMinor): Setting {
  const isDeleted = isAtLeastMinor(minor, '1.14') && hasKubeletFields(node);
  const image = kubeletImage({ kubernetes: node.kubernetes.replace(/^v/, '') });
  return { from: ['kubernetes'], fragments: isDeleted ? [{ machine: { kubelet: { image } } }] : [] };
}

function generateOptions(cluster: Cluster, node: NodeSpec): GenerateOptions {
  const { network } = cluster;
  return {
    certSANs: certificateNames(cluster, node),
    keepsAescbc: true,
    // Settings and patches merge into these fields, and `finalEtcdForm` converts the result.
    keepsEtcdFields: true,
    skipsTrustdCheck: node.role === 'worker' && isAtLeastMinor(node.talos, '1.15') && hasOlderControlPlane(cluster),
    dnsDomain: network.domain,
    podSubnets: network.pods,
    serviceSubnets: network.services,
    discovery: network.discovery,
    kubeSpan: network.kubeSpan,
    allowSchedulingOnControlPlanes: cluster.scheduleOnControlPlanes,
    servesLoadBalancers: node.servesLoadBalancers === true,
  };
}

/** Before Talos 1.15, trustd's certificate lacks the key usage that a newer worker can check. */
const hasOlderControlPlane = memoizeByObject(({ nodes }: Cluster) =>
  nodes.some(({ role, talos }) => role === 'controlplane' && compareVersions(talos, '1.15.0') < 0),
);

/**
 * The extra SANs for the Talos and Kubernetes APIs. The VIP and an external endpoint are not node addresses, so Talos would not add them
 * itself.
 */
function certificateNames(cluster: Cluster, node: NodeSpec): readonly string[] {
  const shared =
    node.role === 'controlplane'
      ? [cluster.endpoint.host, ...(cluster.network.vip === undefined ? [] : [cluster.network.vip])]
      : [];
  return [...new Set([...shared, ...cluster.certSANs, ...node.certSANs])];
}
