/** Extracts cluster-wide settings from a control plane's config, as cluster file keys. */
import { IPV4_RANGES } from '../default-ranges.ts';
import { valueAt } from '../patch-facts.ts';
import { CONTROL_PLANE_KEY, documentsOfKind, effectiveConfigOf, legacyDocumentOf } from './config-keys.ts';
import type { MachineConfig } from './machine-configs.ts';
import { asText, type PlainMap } from './plain-yaml.ts';
import { withoutUnsetKeys, document } from './talhelper/devices.ts';
import { hasKubeSpanDocument, parseContract } from '../../talos/contract.ts';
import type { DraftPatch } from './draft.ts';
import { patchYaml } from './talhelper/links.ts';

export function clusterNameIn(plane: MachineConfig): string {
  const [cluster] = documentsOfKind(plane, 'KubeClusterConfig');
  return asText(valueAt(legacyDocumentOf(plane), 'cluster', 'clusterName') ?? cluster?.['clusterName']) ?? 'cluster';
}

/** The `network` keys that differ from the defaults. KubePrism and discovery are turned off only if all machines have them off. */
export function importedNetworkKeys(plane: MachineConfig, all: readonly MachineConfig[]): PlainMap {
  const { kubernetes } = effectiveConfigOf(plane);
  const configs = all.map(effectiveConfigOf);
  const [network] = documentsOfKind(plane, 'KubeNetworkConfig');
  const domain = asText(valueAt(legacyDocumentOf(plane), 'cluster', 'network', 'dnsDomain') ?? network?.['dnsDomain']);
  const { cni } = kubernetes;

  return withoutUnsetKeys({
    pods: nonDefaultRanges(kubernetes.pods, IPV4_RANGES.pods),
    services: nonDefaultRanges(kubernetes.services, IPV4_RANGES.services),
    domain: domain === 'cluster.local' ? undefined : domain,
    cni: cni.kind === 'custom' && cni.urls.length > 0 ? { urls: cni.urls } : cni.kind === 'none' ? 'none' : undefined,
    kubeProxy: kubernetes.kubeProxy ? undefined : false,
    discovery: configs.some(({ discovery }) => discovery) ? undefined : false,
    kubePrism: configs.some((config) => config.kubernetes.kubePrism) ? undefined : false,
    kubeSpan: configs.every(({ kubeSpan }) => kubeSpan) ? true : undefined,
  });
}

export function allowsScheduling(plane: MachineConfig): boolean {
  const cluster = valueAt(legacyDocumentOf(plane), 'cluster');
  if ((valueAt(cluster, 'allowSchedulingOnControlPlanes') ?? valueAt(cluster, 'allowSchedulingOnMasters')) === true)
    return true;
  const [node] = documentsOfKind(plane, 'KubeNodeConfig');
  return node !== undefined && valueAt(node, 'taints', CONTROL_PLANE_KEY) === undefined;
}

function nonDefaultRanges(ranges: readonly string[], usual: string): unknown {
  return ranges.length > 1 ? ranges : ranges[0] === usual ? undefined : ranges[0];
}

/** Deletes the generated KubeSpanConfig, because Talos rejects it alongside `machine.network.kubespan`. */
export function withoutKubeSpanDocument(
  config: Pick<MachineConfig, 'documents'>,
  talos: string,
): readonly DraftPatch[] {
  if (!hasKubeSpanDocument(parseContract(talos))) return [];
  if (valueAt(legacyDocumentOf(config), 'machine', 'network', 'kubespan') === undefined) return [];

  return [
    {
      text: patchYaml(document('KubeSpanConfig', { $patch: 'delete' })),
      comment: 'a patch sets `machine.network.kubespan`, and Talos does not accept both forms',
    },
  ];
}
