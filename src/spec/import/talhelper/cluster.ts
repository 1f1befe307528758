/** Converts the cluster-wide settings of a talhelper project to keys and patches. */
import { hasKubernetesDocuments, parseContract } from '../../../talos/contract.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import { parseIp } from '../../ip.ts';
import { isRecord, valueAt } from '../../patch-facts.ts';
import { clusterNameOf } from '../cluster-name.ts';
import type { DraftNode, DraftPatch } from '../draft.ts';
import { importedEndpoint, hasAddedPort } from '../endpoint-key.ts';
import { asText, recordList, textList, type PlainMap } from '../plain-yaml.ts';
import { document, withoutUnsetKeys } from './devices.ts';
import { patchYaml } from './links.ts';
import { allowsScheduling, renderAsTalhelper } from './made.ts';
import { requiredText, type Project, type ProjectNode } from './project.ts';

interface ClusterFacts {
  readonly nodes: readonly { readonly name: string; readonly address: string; readonly source: ProjectNode }[];
  readonly vip: string | undefined;
  readonly subnet: string | undefined;
  readonly bundle: SecretsBundle;
  readonly relocated: (path: string) => string;
}

export function clusterValues(project: Project, facts: ClusterFacts): PlainMap {
  const { values } = project;
  const network = withoutUnsetKeys({
    subnet: facts.subnet,
    vip: facts.vip,
    pods: ranges(values['clusterPodNets']),
    services: ranges(values['clusterSvcNets']),
    domain: asText(values['domain']),
    cni: importedCni(project),
  });

  return withoutUnsetKeys({
    ichor: 1,
    name: clusterName(project),
    endpoint: endpointOf(project, facts),
    kubernetes: project.kubernetes,
    secrets: project.secrets === undefined ? 'secrets.sops.yaml' : facts.relocated(project.secrets),
    network: Object.keys(network).length > 0 ? network : undefined,
    scheduling: allowsScheduling(values) ? true : undefined,
  });
}

/** Talos accepts any cluster name, but the cluster file needs a DNS label. */
function clusterName(project: Project): string {
  const written = requiredText(project.values, 'clusterName', project.file);
  return clusterNameOf(written);
}

function ranges(list: unknown): string | readonly string[] | undefined {
  const texts = textList(list);
  return texts.length === 0 ? undefined : texts.length === 1 ? texts[0] : texts;
}

/** Flannel with options, and other settings for which the file has no key, become a patch. */
function importedCni(project: Project): unknown {
  const { cniConfig } = project.values;
  if (!isRecord(cniConfig)) return undefined;
  if (cniConfig['name'] === 'none') return 'none';
  const urls = textList(cniConfig['urls']);
  return cniConfig['name'] === 'custom' && urls.length > 0 ? { urls } : undefined;
}

function endpointOf(project: Project, { nodes, bundle }: ClusterFacts): unknown {
  const planes = nodes
    .filter(({ source }) => source.isControlPlane)
    .map(({ name, address, source }) => ({
      name,
      ip: parseIp(address) === undefined ? undefined : address,
      documents: renderAsTalhelper(project, source, bundle),
    }));
  return importedEndpoint(requiredText(project.values, 'endpoint', project.file), planes);
}

/** The project's endpoint, if the cluster file changes it: the file adds a missing port, and drops a slash after it. */
function changedEndpoint(project: Project, imported: unknown): string | undefined {
  const endpoint = requiredText(project.values, 'endpoint', project.file);
  return /:\d+\/$/.test(endpoint) || hasAddedPort(endpoint, imported) ? endpoint : undefined;
}

const ISSUER_COMMENT = 'this exact URL is the issuer of service-account tokens';

function endpointPatches(project: Project, imported: unknown): readonly DraftPatch[] {
  const endpoint = changedEndpoint(project, imported);
  if (endpoint === undefined) return [];
  return [{ text: patchYaml({ cluster: { controlPlane: { endpoint } } }), comment: ISSUER_COMMENT }];
}

/** Since Talos 1.14, control planes have the issuer as a setting of its own, which does not follow a patched endpoint. `keys` are the cluster's. */
export function withIssuer(node: DraftNode, project: Project, keys: PlainMap): DraftNode {
  const issuerURL = changedEndpoint(project, keys['endpoint']);
  const talos = asText(node.values['talos'] ?? keys['talos']) ?? project.talos;
  if (issuerURL === undefined || node.role !== 'controlplane' || !hasKubernetesDocuments(parseContract(talos)))
    return node;

  const patch = {
    text: patchYaml(document('KubeServiceAccountConfig', { issuer: { issuerURL } })),
    comment: ISSUER_COMMENT,
  };

  // It comes first, so that an issuer in the project's own patches wins.
  return { ...node, sharedPatches: [patch, ...node.sharedPatches] };
}

/** Settings that talhelper writes for all nodes and for which the cluster level has no key. */
export function clusterPatches(project: Project, endpoint: unknown): readonly DraftPatch[] {
  const { inlineManifests, cniConfig } = project.values;
  const written = requiredText(project.values, 'clusterName', project.file);
  const isDocumented = hasKubernetesDocuments(parseContract(project.talos));
  const manifests = recordList(inlineManifests);
  const isFlannel = isRecord(cniConfig) && importedCni(project) === undefined && Object.keys(cniConfig).length > 1;
  const flannel = isDocumented
    ? document('KubeFlannelCNIConfig', withoutUnsetKeys({ extraArgs: valueAt(cniConfig, 'flannel', 'extraArgs') }))
    : { cluster: { network: { cni: cniConfig } } };

  return [
    ...(written === clusterName(project) || isDocumented
      ? []
      : [
          {
            text: patchYaml({ cluster: { clusterName: written } }),
            comment: 'the cluster name that the machines already use',
          },
        ]),
    ...endpointPatches(project, endpoint),
    ...(manifests.length > 0 ? [{ text: patchYaml({ cluster: { inlineManifests: manifests } }) }] : []),
    ...(isFlannel ? [{ text: patchYaml(flannel) }] : []),
  ];
}
