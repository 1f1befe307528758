/** Talos documents shared by several features, in the format of the node's Talos minor. */
import { isAtLeastMinor } from '../version.ts';
import type { FeatureDocument, FeatureNode } from './feature.ts';

export function talosDocument(kind: string, body: FeatureDocument): FeatureDocument {
  return { apiVersion: 'v1alpha1', kind, ...body };
}

/** The patch for a volume that is a folder on EPHEMERAL, as a hint quotes it. It needs Talos 1.12. */
export function directoryPatchText(name: string): string {
  return `{apiVersion: v1alpha1, kind: UserVolumeConfig, name: ${name}, volumeType: directory}`;
}

export function nodeLabels(node: FeatureNode, labels: Readonly<Record<string, string>>): FeatureDocument {
  return isAtLeastMinor(node.talos, '1.14')
    ? talosDocument('KubeNodeConfig', { labels })
    : { machine: { nodeLabels: labels } };
}

export function kubeletArguments(node: FeatureNode, extraArgs: Readonly<Record<string, string>>): FeatureDocument {
  return hasKubeletDocument(node)
    ? talosDocument('KubeletConfig', { extraArgs })
    : { machine: { kubelet: { extraArgs } } };
}

export function hasKubeletDocument({ talos, hasKubeletFields }: FeatureNode): boolean {
  return isAtLeastMinor(talos, '1.14') && hasKubeletFields !== true;
}

export function serviceConfig(
  name: string,
  body: {
    readonly environment?: readonly string[];
    readonly configFiles?: readonly { readonly content: string; readonly mountPath: string }[];
  },
): FeatureDocument {
  return talosDocument('ExtensionServiceConfig', { name, ...body });
}

/**
 * Pins kubelet and etcd to the LAN, because Talos may pick an overlay network's address as the node address (siderolabs/talos#337, #626,
 * #1091). Settings from user patches are kept. `shared` is a floating LAN address to exclude.
 */
export function lanAddresses(
  node: FeatureNode,
  subnet: string | undefined,
  shared?: string,
): readonly FeatureDocument[] {
  if (subnet === undefined) return [];

  const documents: FeatureDocument[] = [];
  const subnets = [subnet, ...(shared === undefined ? [] : [`!${shared}/${shared.includes(':') ? 128 : 32}`])];

  if (!node.isPatched('validSubnets')) {
    const nodeIP = { validSubnets: subnets };
    documents.push(
      isAtLeastMinor(node.talos, '1.14')
        ? talosDocument('KubeNodeConfig', { nodeIP })
        : { machine: { kubelet: { nodeIP } } },
    );
  }

  if (node.role === 'controlplane' && !node.isPatched('advertisedSubnets'))
    documents.push({ cluster: { etcd: { advertisedSubnets: subnets } } });
  return documents;
}
