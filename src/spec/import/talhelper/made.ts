/**
 * Reproduces talhelper's output (v3.1.16: `pkg/generate/config.go`, `pkg/talos/*.go`), so that an import can be checked without the program.
 * The steps follow talhelper's order: generated config, node settings, documents, group and node patches, cluster patches, extra manifests.
 */
import { documentOf, type Document } from '../../../talos/documents-text.ts';
import { documentsFor } from '../../../talos/generate/generate.ts';
import { applyPatches } from '../../../talos/patch/patch.ts';
import {
  parseContract,
  hasKubernetesDocuments,
  hasNetworkDocuments,
  usesUkiCommandLine,
} from '../../../talos/contract.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import { isRecord, valueAt } from '../../patch-facts.ts';
import { asText, plainDocuments, recordList, textList, textMap } from '../plain-yaml.ts';
import type { PlainMap } from '../plain-yaml.ts';
import { document, linkDocuments, namedDevices, withoutUnsetKeys } from './devices.ts';
import { asPrereleaseDocuments } from './early-documents.ts';
import { installerImage } from './installer.ts';
import type { PatchSource } from './patch-reader.ts';
import type { Project, ProjectNode } from './project.ts';
import { renderGoTemplate } from './template.ts';
import { firstPatchError } from './patch-error.ts';

/** talhelper 3.1.16 uses the Talos 1.14 library, with the version contract of the node. */
const TALOS_LIBRARY_VERSION = 'v1.14.1';

export interface TalhelperRenderOptions {
  /** Cluster patches to apply before group and node patches, as a cluster file does. Empty for talhelper's own order. */
  readonly first: readonly PatchSource[];
}

export function renderAsTalhelper(
  project: Project,
  node: ProjectNode,
  bundle: SecretsBundle,
  options: TalhelperRenderOptions = { first: [] },
): readonly Document[] {
  const last = project.patches.filter((patch) => !options.first.includes(patch));
  const rounds = [[...options.first], [...node.groupPatches, ...node.patches], last];
  let result = configBeforePatches(project, node, bundle);
  for (const round of rounds) result = withPatches(result, round);
  return withManifests(result, node.extraManifests);
}

function configBeforePatches(project: Project, node: ProjectNode, bundle: SecretsBundle): readonly Document[] {
  const generated = withoutOverwrittenMaps(generateBaseConfig(project, node, bundle), node);
  const machine = applyFragments(generated, [
    machineFragment(project, node, bundle),
    ...nodeFields(project, node, node.values),
  ]);
  const own = applyFragments(machine, templatedLabels(project, node, machine));

  return applyFragments(withoutCni(project, own), [...nodeDocuments(project, node)]);
}

/** Evaluates the templates in the node's and the cluster's patches. Each round sees the config that the previous round produced. */
export function evaluatedPatches(
  project: Project,
  node: ProjectNode,
  bundle: SecretsBundle,
): { readonly node: ProjectNode; readonly last: readonly PatchSource[] } {
  const all = [...node.groupPatches, ...node.patches, ...project.patches];
  if (!all.some(({ text }) => isTemplate(text))) return { node, last: project.patches };

  const first = configBeforePatches(project, node, bundle);
  const second = withPatches(first, [...node.groupPatches, ...node.patches]);
  const evaluated = (patches: readonly PatchSource[], documents: readonly Document[]): readonly PatchSource[] =>
    patches.map((patch) =>
      isTemplate(patch.text)
        ? { text: evaluatePatchTemplate(patch, legacyDocumentOf(documents)), place: patch.place }
        : patch,
    );

  return {
    node: { ...node, groupPatches: evaluated(node.groupPatches, first), patches: evaluated(node.patches, first) },
    last: evaluated(project.patches, second),
  };
}

function legacyDocumentOf(documents: readonly Document[]): PlainMap {
  return documents.find(({ kind }) => kind === undefined)?.value ?? {};
}

/** Appends extra manifests verbatim. They are not patches, so Talos does not normalise their values. */
function withManifests(documents: readonly Document[], manifests: readonly PatchSource[]): readonly Document[] {
  const legacy = legacyDocumentOf(documents);
  const added = manifests.flatMap((manifest) =>
    plainDocuments(evaluatePatchTemplate({ ...manifest, text: manifest.written ?? manifest.text }, legacy)),
  );
  return [...documents, ...added.filter(isRecord).map((value) => documentOf(JSON.parse(patchText(value))))];
}

function generateBaseConfig(project: Project, node: ProjectNode, bundle: SecretsBundle): readonly Document[] {
  const { values } = project;
  const isDocumented = hasKubernetesDocuments(parseContract(project.talos));
  const pods = textList(values['clusterPodNets']);
  const services = textList(values['clusterSvcNets']);
  const generated = documentsFor(
    {
      clusterName: asText(values['clusterName']) ?? '',
      endpoint: asText(values['endpoint']) ?? '',
      bundle,
      talos: TALOS_LIBRARY_VERSION,
      contract: project.talos,
      kubernetes: project.kubernetes,
      options: {
        podSubnets: pods.length > 0 ? pods : ['10.244.0.0/16'],
        serviceSubnets: services.length > 0 ? services : ['10.96.0.0/12'],
        allowSchedulingOnControlPlanes: allowsScheduling(values),
        dnsDomain: asText(values['domain']) === undefined ? undefined : (asText(values['domain']) ?? ''),
        skipUnattendedInstall: true,
      },
    },
    node.isControlPlane ? 'controlplane' : 'worker',
  );

  return isDocumented ? asPrereleaseDocuments(generated) : generated;
}

export function allowsScheduling(values: PlainMap): boolean {
  return values['allowSchedulingOnMasters'] === true || values['allowSchedulingOnControlPlanes'] === true;
}

/** Fields that talhelper sets in the v1alpha1 document for every version. */
function machineFragment(project: Project, node: ProjectNode, bundle: SecretsBundle): PlainMap {
  const contract = parseContract(project.talos);
  const { values } = node;
  const modules = recordList(values['kernelModules']);
  const certSANs = [...textList(project.values['additionalMachineCertSans']), ...textList(values['certSANs'])];
  const isLegacyNetwork = !hasNetworkDocuments(contract);

  return {
    machine: withoutUnsetKeys({
      certSANs: certSANs.length > 0 ? certSANs : undefined,
      network: isLegacyNetwork ? legacyNetwork(node) : undefined,
      install: withoutUnsetKeys({
        disk: asText(values['installDisk']),
        diskSelector: values['installDiskSelector'] ?? undefined,
        image: installerImage(project, node),
        extraKernelArgs: usesUkiCommandLine(contract) ? undefined : repeatedKernelArgs(node),
        // For config formats before Talos 1.14, the generator sets `wipe` itself.
        wipe: hasKubernetesDocuments(contract) ? false : undefined,
      }),
      disks: nonEmpty(values['machineDisks']),
      kernel: modules.length > 0 ? { modules } : undefined,
      files: nonEmpty(values['machineFiles']),
    }),
    cluster: clusterFragment(project, node, bundle),
  };
}

/** Labels, annotations and taints. The node's labels replace the generated ones. */
function nodeFields(project: Project, node: ProjectNode, values: PlainMap): readonly PlainMap[] {
  const { nodeLabels, nodeAnnotations, nodeTaints } = values;
  const labels = isRecord(nodeLabels) ? plainEntries(nodeLabels) : undefined;
  const annotations = isRecord(nodeAnnotations) ? plainEntries(nodeAnnotations) : undefined;
  const taints = isRecord(nodeTaints) ? textMap(nodeTaints) : undefined;
  if (labels === undefined && annotations === undefined && taints === undefined) return [];
  if (!hasKubernetesDocuments(parseContract(project.talos)))
    return [{ machine: withoutUnsetKeys({ nodeLabels: labels, nodeAnnotations: annotations, nodeTaints: taints }) }];

  // Delete the balancer label only on the first pass; it is already gone when templated labels are applied.
  const isGone = values === node.values && labels !== undefined && node.isControlPlane && !(BALANCER_LABEL in labels);
  const own = isGone ? { ...labels, [BALANCER_LABEL]: { $patch: 'delete' } } : labels;
  return [document('KubeNodeConfig', withoutUnsetKeys({ labels: own, annotations, taints }))];
}

/** Talos adds this label to control planes. */
export const BALANCER_LABEL = 'node.kubernetes.io/exclude-from-external-load-balancers';

function clusterFragment(project: Project, node: ProjectNode, bundle: SecretsBundle): PlainMap {
  const contract = parseContract(project.talos);
  const names = textList(project.values['additionalApiServerCertSans']);
  const { cniConfig } = project.values;
  const isDocumented = hasKubernetesDocuments(contract);
  const aescbc = bundle.secrets.aescbcencryptionsecret ?? '';

  return withoutUnsetKeys({
    // Data encrypted with an older key must stay readable (talhelper issue 81).
    aescbcEncryptionSecret: !isDocumented && aescbc !== '' ? aescbc : undefined,
    apiServer: node.isControlPlane && !isDocumented && names.length > 0 ? { certSANs: names } : undefined,
    network: isRecord(cniConfig) && !isDocumented ? { cni: cniConfig } : undefined,
    extraManifests:
      isDocumented && valueAt(cniConfig, 'name') === 'custom' ? textList(valueAt(cniConfig, 'urls')) : undefined,
    inlineManifests: nonEmpty(project.values['inlineManifests']),
  });
}

function legacyNetwork(node: ProjectNode): PlainMap | undefined {
  const { values, hostname } = node;
  const network = withoutUnsetKeys({
    hostname: values['ignoreHostname'] === true ? undefined : hostname,
    nameservers: nonEmpty(values['nameservers']),
    disableSearchDomain: values['disableSearchDomain'] === true ? true : undefined,
    interfaces: nonEmpty(values['networkInterfaces']),
  });

  return Object.keys(network).length === 0 ? undefined : network;
}

/** Before Talos used the UKI command line, talhelper copied the schematic's arguments into the config (talhelper issue 1341). */
export function repeatedKernelArgs(node: ProjectNode): readonly string[] | undefined {
  const args = textList(valueAt(node.values['schematic'], 'customization', 'extraKernelArgs'));
  return args.length === 0 || valueAt(node.values['machineSpec'], 'useUKI') === true ? undefined : args;
}

function nonEmpty(list: unknown): unknown {
  return Array.isArray(list) && list.length > 0 ? list : undefined;
}

export function isTemplate(text: string): boolean {
  return text.includes('{{') || text.includes('}}');
}

function plainEntries(map: PlainMap): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(textMap(map)).filter(([, text]) => !isTemplate(text)));
}

/** talhelper overwrites these maps, which drops generated entries such as the label that keeps control planes off load balancers. */
const OVERWRITTEN_MAPS = ['nodeLabels', 'nodeAnnotations', 'nodeTaints'];

function withoutOverwrittenMaps(documents: readonly Document[], node: ProjectNode): readonly Document[] {
  const keys = OVERWRITTEN_MAPS.filter((key) => isRecord(node.values[key]));
  return documents.map((generated) => {
    const { machine } = generated.value;
    if (generated.kind !== undefined || !isRecord(machine)) return generated;
    const kept = Object.entries(machine).filter(([key]) => !keys.includes(key));
    return documentOf({ ...generated.value, machine: Object.fromEntries(kept) });
  });
}

/** The v1alpha1 document that talhelper's templates are evaluated over. */
export function templateData(project: Project, node: ProjectNode, bundle: SecretsBundle): PlainMap {
  const isNeeded = (['nodeLabels', 'nodeAnnotations'] as const).some((key) =>
    Object.values(textMap(node.values[key])).some(isTemplate),
  );
  if (!isNeeded) return {};

  const generated = withoutOverwrittenMaps(generateBaseConfig(project, node, bundle), node);
  return (
    applyFragments(generated, [machineFragment(project, node, bundle)]).find(({ kind }) => kind === undefined)?.value ??
    {}
  );
}

/** Returns labels or annotations with their templates evaluated. */
export function evaluatedMap(
  node: ProjectNode,
  key: 'nodeLabels' | 'nodeAnnotations',
  legacy: PlainMap,
): Readonly<Record<string, string>> {
  const entries = Object.entries(textMap(node.values[key]));
  return Object.fromEntries(
    entries.map(([name, text]) => [name, isTemplate(text) ? renderGoTemplate(text, legacy, key) : text]),
  );
}

function templatedLabels(project: Project, node: ProjectNode, documents: readonly Document[]): readonly PlainMap[] {
  const legacy = legacyDocumentOf(documents);
  const values = Object.fromEntries(
    (['nodeLabels', 'nodeAnnotations'] as const)
      .filter((key) => Object.values(textMap(node.values[key])).some(isTemplate))
      .map((key) => [key, evaluatedMap(node, key, legacy)]),
  );

  return nodeFields(project, node, values);
}

/** Since Talos 1.14, the generated CNI document is removed if the project has any `cniConfig`. */
function withoutCni(project: Project, documents: readonly Document[]): readonly Document[] {
  const { cniConfig } = project.values;
  if (!isRecord(cniConfig) || !hasKubernetesDocuments(parseContract(project.talos))) return documents;

  const kept = documents.filter(({ kind }) => kind !== 'KubeFlannelCNIConfig');
  if (cniConfig['name'] !== 'flannel') return kept;

  const flannel = cniConfig['flannel'];
  const body = {
    backendType: 'vxlan',
    backendPort: 4789,
    extraArgs: valueAt(flannel, 'extraArgs'),
    kubeNetworkPoliciesEnabled: valueAt(flannel, 'kubeNetworkPoliciesEnabled'),
  };

  return applyFragments(kept, [document('KubeFlannelCNIConfig', withoutUnsetKeys(body))]);
}

/** The node's documents other than v1alpha1. */
function nodeDocuments(project: Project, node: ProjectNode): readonly PlainMap[] {
  const { values } = node;
  const isDocumented = hasNetworkDocuments(parseContract(project.talos));
  const nameservers = textList(values['nameservers']);
  const disableDefault = values['disableSearchDomain'] === true;
  const resolver = document('ResolverConfig', {
    nameservers: nameservers.length > 0 ? nameservers.map((address) => ({ address })) : undefined,
    searchDomains: { disableDefault },
  });
  const hostname = values['ignoreHostname'] === true ? { auto: 'stable' } : { auto: 'off', hostname: node.hostname };

  return [
    ...(isDocumented && (nameservers.length > 0 || disableDefault) ? [resolver] : []),
    ...(isDocumented ? [document('HostnameConfig', hostname)] : []),
    ...firewallDocuments(values['ingressFirewall']),
    ...extensionDocuments(values['extensionServices']),
    ...volumeDocuments(values),
    ...(isDocumented ? linkDocuments(namedDevices(values['networkInterfaces'])) : []),
  ];
}

export function firewallDocuments(firewall: unknown): readonly PlainMap[] {
  if (!isRecord(firewall)) return [];
  return [
    document('NetworkDefaultActionConfig', { ingress: firewall['defaultAction'] ?? 'accept' }),
    ...recordList(firewall['rules']).map(({ name, portSelector, ingress }) =>
      document('NetworkRuleConfig', { name, portSelector, ingress }),
    ),
  ];
}

export function extensionDocuments(services: unknown): readonly PlainMap[] {
  return recordList(services).map(({ name, configFiles, environment }) =>
    document('ExtensionServiceConfig', { name, configFiles, environment }),
  );
}

export function volumeDocuments(values: PlainMap): readonly PlainMap[] {
  return [
    ...recordList(values['volumes']).map(({ name, provisioning, encryption }) =>
      document('VolumeConfig', { name, provisioning, encryption }),
    ),
    ...recordList(values['userVolumes']).map(({ name, volumeType, provisioning, filesystem, encryption }) =>
      document('UserVolumeConfig', { name, volumeType, provisioning, filesystem, encryption }),
    ),
  ];
}

function applyFragments(documents: readonly Document[], fragments: readonly PlainMap[]): readonly Document[] {
  const texts = fragments.filter((fragment) => Object.keys(fragment).length > 0).map((fragment) => patchText(fragment));
  return texts.length === 0
    ? documents
    : applyPatches(documents, [texts.join('\n---\n')], TALOS_LIBRARY_VERSION).documents;
}

function withPatches(documents: readonly Document[], patches: readonly PatchSource[]): readonly Document[] {
  if (patches.length === 0) return documents;

  const legacy = legacyDocumentOf(documents);
  const texts = patches.map((patch) => evaluatePatchTemplate(patch, legacy));

  try {
    return applyPatches(documents, texts, TALOS_LIBRARY_VERSION, { names: patches.map(({ place }) => place) })
      .documents;
  } catch (reason) {
    throw firstPatchError(patches, TALOS_LIBRARY_VERSION) ?? reason;
  }
}

function evaluatePatchTemplate(patch: PatchSource, legacy: PlainMap): string {
  return isTemplate(patch.text) ? renderGoTemplate(patch.text, legacy, patch.place) : patch.text;
}

/** Serialises a fragment as a patch. Uses JSON, which is an unambiguous subset of YAML. */
export function patchText(fragment: PlainMap): string {
  return JSON.stringify(fragment, (_, value: unknown) => (typeof value === 'bigint' ? Number(value) : value));
}
