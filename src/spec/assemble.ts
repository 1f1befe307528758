/** Builds the model (`model.ts`) from a validated document by applying defaults, parsing units and expanding short forms. */
import { KUBERNETES_API_PORT } from '../base/kubernetes-port.ts';
import { byRule } from '../reference/rules/rules.ts';
import { readAddonFiles } from './addon-files.ts';
import { cniOf, resolveLocations } from './assemble-cni.ts';
import { assembleNode } from './assemble-node.ts';
import { spreadOverHosts } from './assemble-virtual-machine.ts';
import { originAt, withVPrefix, type AssembleInput } from './assembly.ts';
import { backupOf } from './backup.ts';
import { resolveChartPath } from './chart-mirror.ts';
import { IPV4_RANGES } from './default-ranges.ts';
import type { Finding } from './finding.ts';
import type { Cluster, ClusterNetwork, Endpoint, Feature, Limits, NodeSpec, Wave } from './model.ts';
import type { DocumentInput, FeatureInput } from './schema/document.ts';
import { readWindow } from './schema/window.ts';
import { resolveRelativeToFile, parseSecretReference } from './secret-reference.ts';
import type { MapTree } from './tree.ts';
import { readValuesFiles } from './values-files.ts';
import { assembleBootstrap } from './bootstrap/assemble.ts';
import { withLegacyKubelet } from './kubelet-mounts.ts';

const DEFAULT_SECRETS = 'secrets.sops.yaml';
/** Talos' default port for KubePrism, its node-local API server load balancer. */
const DEFAULT_KUBEPRISM_PORT = 7445;

export function assembleCluster(input: AssembleInput): {
  readonly cluster: Cluster;
  readonly findings: readonly Finding[];
} {
  const { document, tree, file } = input;
  const findings = [...readValuesFiles(input)];
  const network = networkOf(document, file);
  const nodes = spreadOverHosts(
    Object.entries(document.nodes).map(([name, node]) => assembleNode({ ...input, name, node, network, findings })),
  );
  const written: Cluster = {
    name: document.name,
    file,
    endpoint: endpointOf(document, tree, findings),
    talos: withVPrefix(document.talos),
    kubernetes: withVPrefix(document.kubernetes),
    secrets: resolveRelativeToFile(file, document.secrets ?? DEFAULT_SECRETS),
    network,
    scheduleOnControlPlanes: document.scheduling ?? false,
    certSANs: document.certSANs ?? [],
    limits: limitsOf(document.limits, nodes),
    gates: document.gates && Object.entries(document.gates).map(([name, gate]) => ({ name, ...gate })),
    accept: document.accept,
    features: featuresOf(input),
    bootstrap: document.bootstrap && assembleBootstrap(document.bootstrap, { ...input, cni: network.cni, findings }),
    gitops: document.gitops,
    keep: document.keep && {
      secrets: document.keep.secrets,
      file: resolveRelativeToFile(file, document.keep.file ?? 'kept.sops.yaml'),
    },
    backup: document.backup && backupOf(document.backup, file),
    chartLogins: document.chartLogins && chartLoginsOf(document.chartLogins, input.file),
    podImages: document.podImages && podImagesOf(document.podImages),
    variables: document.variables,
    literal: document.literal,
    nodes,
    originOf: (path) => originAt(tree, path),
  };
  const cluster = { ...written, nodes: nodes.map((node) => withLegacyKubelet(written, node)) };
  const addons = readAddonFiles(cluster, input.readThirdPartyFile);

  return { cluster: { ...cluster, addonFiles: addons.digests }, findings: [...findings, ...addons.findings] };
}

function limitsOf(written: DocumentInput['limits'], nodes: readonly NodeSpec[]): Limits {
  const { maxUnavailable = 1, canary, waves, windows, upgradeOnlyControlPlane, onFailure } = written ?? {};
  return {
    maxUnavailable,
    upgradeOnlyControlPlane: upgradeOnlyControlPlane === 'unattended' ? upgradeOnlyControlPlane : undefined,
    onFailure: onFailure !== 'stop' ? 'revert' : undefined,
    canary,
    waves: waves && waves.map((wave) => waveOf(wave, nodes)),
    windows: windows && windows.map(readWindow),
  };
}

type WrittenWave = NonNullable<NonNullable<DocumentInput['limits']>['waves']>[number];

function waveOf({ nodes: named = [], labels, windows }: WrittenWave, nodes: readonly NodeSpec[]): Wave {
  const labelled = nodes.filter(
    (node) => labels !== undefined && Object.entries(labels).every(([key, value]) => node.labels[key] === value),
  );
  return {
    nodes: [...new Set([...named, ...labelled.map(({ name }) => name)])],
    windows: windows && windows.map(readWindow),
  };
}

function chartLoginsOf(
  written: NonNullable<DocumentInput['chartLogins']>,
  file: string,
): NonNullable<Cluster['chartLogins']> {
  return Object.entries(written).flatMap(([host, login]) => {
    const password = parseSecretReference(login.password, file);
    return password === undefined ? [] : [{ host, username: login.username, password }];
  });
}

function podImagesOf({ test, helm }: NonNullable<DocumentInput['podImages']>): NonNullable<Cluster['podImages']> {
  return { test, helm };
}

function endpointOf(document: DocumentInput, tree: MapTree, findings: Finding[]): Endpoint {
  const written = typeof document.endpoint === 'string' ? { url: document.endpoint } : document.endpoint;
  const path = typeof document.endpoint === 'string' ? ['endpoint'] : ['endpoint', 'url'];
  const where = originAt(tree, path)?.where;
  const place = where === undefined ? {} : { where };
  const outside = 'outside' in written ? written.outside : undefined;

  // No `new URL` here: it hides the port 443 and lets other schemes through.
  const match = /^https:\/\/(\[[0-9a-fA-F:.]+\]|[^:/?#@\s]+)(?::(\d{1,5}))?\/?$/.exec(written.url);
  if (match === null) {
    const message = `\`endpoint\`: expected https://HOST:${KUBERNETES_API_PORT}, found ${JSON.stringify(written.url)}`;
    const host = /^(?:\w+:\/\/)?([\w.-]+)/.exec(written.url)?.[1];
    const hint = host === undefined ? {} : { hint: `Write https://${host}:${KUBERNETES_API_PORT}` };
    findings.push({ ...byRule('endpoint-form'), message, ...hint, ...place });
  }

  // Keep the URL's spelling: it is also the service-account token issuer, and API servers that spell it differently reject each other's
  // tokens.
  const isImplied = match !== null && match[2] === undefined;
  const port = isImplied ? HTTPS_PORT : Number(match?.[2] ?? KUBERNETES_API_PORT);
  const host = (match?.[1] ?? written.url).replace(/^\[(.*)\]$/, '$1');

  return {
    url: match === null || isImplied ? written.url : `https://${match[1]}:${port}`,
    host,
    port,
    outside,
  };
}

const HTTPS_PORT = 443;

function networkOf(document: DocumentInput, file: string): ClusterNetwork {
  const written = document.network ?? {};
  const prism = written.kubePrism;

  return {
    subnet: written.subnet,
    gateway: written.gateway,
    nameservers: written.nameservers ?? [],
    timeservers: written.timeservers ?? [],
    searchDomains: written.searchDomains ?? [],
    vip: written.vip,
    pods: listOf(written.pods, IPV4_RANGES.pods),
    services: listOf(written.services, IPV4_RANGES.services),
    domain: written.domain ?? 'cluster.local',
    cni: cniOf(written.cni, file),
    kubeProxy: written.kubeProxy ?? true,
    discovery: written.discovery ?? true,
    kubePrism:
      typeof prism === 'object'
        ? { enabled: prism.enabled ?? true, port: prism.port ?? DEFAULT_KUBEPRISM_PORT }
        : { enabled: prism ?? true, port: DEFAULT_KUBEPRISM_PORT },
    kubeSpan: written.kubeSpan ?? false,
  };
}

function listOf(written: string | readonly string[] | undefined, fallback: string): readonly string[] {
  if (written === undefined) return [fallback];
  return typeof written === 'string' ? [written] : written;
}

/** Cluster-level features come first, then features set only on classes or nodes. */
function featuresOf(input: AssembleInput): readonly Feature[] {
  const { features = {}, nodes } = input.document;
  const names = new Set([features, ...Object.values(nodes).map((node) => node.features ?? {})].flatMap(Object.keys));
  return [...names].flatMap((name) => featureOf(input, name));
}

function featureOf({ document, tree, file }: AssembleInput, name: string): readonly Feature[] {
  const declared = document.features?.[name];
  // A feature that is off for the cluster may still be on for a class.
  const written = declared === false ? undefined : declared;
  const { nodes: named = written === undefined ? [] : Object.keys(document.nodes), ...common } = fieldsOf(
    written,
    file,
  );
  const own = Object.entries(document.nodes).flatMap(([node, { features }]) =>
    features?.[name] === undefined ? [] : [[node, features[name]] as const],
  );
  const ofNodes = Object.fromEntries(
    own.flatMap(([node, its]) => (its === false ? [] : [[node, { ...common, ...fieldsOf(its, file) }] as const])),
  );
  const others = own.filter(([node]) => !named.includes(node) && node in ofNodes).map(([node]) => node);
  const nodes = [...named.filter((node) => !own.some(([other, its]) => other === node && its === false)), ...others];
  const [first] = Object.keys(ofNodes);
  if (nodes.length === 0 && (written === undefined || own.length > 0)) return [];

  const places = [['features', name], ...(first === undefined ? [] : [['nodes', first, 'features', name]])];
  const origin = places.map((path) => originAt(tree, path)).find((found) => found !== undefined);

  return [
    {
      name,
      options: written === undefined && first !== undefined ? (ofNodes[first] ?? {}) : common,
      ofNodes: first === undefined ? undefined : ofNodes,
      nodes,
      origin: origin ?? { layer: { kind: 'cluster' } },
    },
  ];
}

function fieldsOf(written: FeatureInput | undefined, file: string): Exclude<FeatureInput, boolean> {
  if (written === undefined || typeof written === 'boolean') return {};
  const { install, ...others } = written;
  return { ...others, ...(install !== undefined && { install: installOf(install, file) }) };
}

/** Paths of charts and manifests are relative to the file that names them. */
function installOf(install: FeatureInstall, file: string): FeatureInstall {
  if (typeof install === 'boolean') return install;

  const { chart, manifests } = install;
  return {
    ...install,
    ...(chart !== undefined && { chart: resolveChartPath(file, chart) }),
    ...(manifests !== undefined && { manifests: [...resolveLocations(manifests, file)] }),
  };
}

type FeatureInstall = NonNullable<Exclude<FeatureInput, boolean>['install']>;
