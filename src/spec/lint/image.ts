/** Checks each node's image against the catalogue: compatible extensions and valid kernel arguments. */
import { findExtension, shortName } from '../../catalog/extensions/extensions.ts';
import { lintExtensions, type ExtensionUse } from '../../catalog/extensions/lint.ts';
import { findFeature } from '../../catalog/features/features.ts';
import type { CatalogFinding } from '../../catalog/finding.ts';
import { findHardware } from '../../catalog/hardware/hardware.ts';
import type { HardwareProfile, KernelModule } from '../../catalog/hardware/profile.ts';
import { lintKernelArgs } from '../../catalog/kernel-args/kernel-args.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { isVirtual } from '../is-virtual.ts';
import type { NodeSpec } from '../model.ts';
import { featureImage, featuresOf } from '../node-features.ts';
import { listAt, textsAt, valueAt, type PatchDocument } from '../patch-facts.ts';
import type { Path } from '../tree.ts';
import { findingAt, type LintedCluster, type LintRule, type ConfigRule, type ConfiguredCluster } from './rule.ts';
import { ownInstaller } from '../patched-installer.ts';

export const imageRules: readonly LintRule[] = [
  {
    name: 'extensions exist for this Talos and go together',
    check: (cluster) => checkExtensions(cluster, (node) => extensionUse(cluster, node), lintExtensions),
  },
  {
    name: 'pinned extensions can be verified',
    check: (cluster) => cluster.nodes.flatMap((node) => checkPins(cluster, node)),
  },
  {
    name: 'the guest agent and its device in the virtual machine go together',
    check: (cluster) => cluster.nodes.flatMap((node) => checkGuestAgent(cluster, node)),
  },
  {
    name: 'Talos accepts the kernel arguments',
    check: (cluster) => cluster.nodes.flatMap((node) => checkArguments(cluster, node)),
  },
  {
    name: 'hardware profiles exist for this Talos',
    check: (cluster) => cluster.nodes.flatMap((node) => checkProfiles(cluster, node)),
  },
];

export const imageConfigRules: readonly ConfigRule[] = [
  {
    name: 'the config has the services, files and modules that extensions need',
    check: (cluster) => checkExtensions(cluster, (node) => configuredUse(cluster, node), lintExtensionConfig),
  },
  { name: 'every ExtensionServiceConfig has a matching extension', check: checkServiceDocuments },
];

function checkExtensions(
  cluster: LintedCluster,
  useOf: (node: NodeSpec) => ExtensionUse | undefined,
  lint: typeof lintExtensions,
): readonly Finding[] {
  // Cache the results, because most nodes of a large cluster use the same extensions.
  const known = new Map<string, readonly CatalogFinding[]>();
  return cluster.nodes.flatMap((node) => {
    const use = useOf(node);
    if (use === undefined) return [];
    const key = JSON.stringify(use);
    const findings = known.get(key) ?? lint(use);
    known.set(key, findings);
    return findings.map((finding) => nodeFinding(cluster, node, finding, [['image', 'extensions'], ['hardware']]));
  });
}

function checkPins(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const { digests, extensions } = node.image;
  const at = (finding: CatalogFinding): Finding => nodeFinding(cluster, node, finding, [['image', 'extensions']]);

  // Extension names never contain `@`, so any remaining `@` is a malformed digest pin.
  if (ownInstaller(node) === undefined)
    return extensions
      .filter((name) => name.includes('@'))
      .map((name) =>
        at({
          ...byRule('extension-pin'),
          message: `\`${name}\` is not a valid extension pin`,
          hint: 'Write NAME@sha256: and the 64 hexadecimal digits of the digest.',
        }),
      );

  if (digests === undefined) return [];

  const message = `the digest of ${Object.keys(digests).join(', ')} is not verified: \`${node.name}\` uses a custom installer`;
  const hint = 'Pin that installer instead: `installer: IMAGE:TAG@sha256:…`.';
  return [at({ ...byRule('extension-pin-unverified'), message, hint })];
}

/** Adds what the rendered config provides. Features count even while they hold their config back. */
function configuredUse(cluster: ConfiguredCluster, node: NodeSpec): ExtensionUse | undefined {
  const host = cluster.configOf(node)?.host;
  if (host === undefined) return undefined;

  const use = extensionUse(cluster, node);
  const services = servicesOf(use.extensions, node.talos);
  const patchedModules = cluster.patchesOf(node).documents.flatMap(modulesOf);

  return {
    ...use,
    // `checkServiceDocuments` reports documents that have no extension.
    serviceConfigs: [
      ...(host.serviceConfigs ?? []),
      ...featuresOf(cluster, node).flatMap(({ definition }) => definition.serviceConfigs ?? []),
    ].filter((name) => services.has(name)),
    etcFiles: host.etcFiles,
    modules: [
      ...profilesOf(node).flatMap(({ modules }) => modules ?? []),
      ...featureImage(cluster, node).modules.map(({ value }) => value),
      ...patchedModules.filter(({ name }) => host.modules.includes(name)),
    ],
  };
}

/** The findings that the image alone does not give. */
function lintExtensionConfig(use: ExtensionUse): readonly CatalogFinding[] {
  const { serviceConfigs: _services, etcFiles: _files, modules: _modules, ...image } = use;
  const ofImage = new Set(lintExtensions(image).map(({ message }) => message));
  return lintExtensions(use).filter(({ message }) => !ofImage.has(message));
}

function extensionUse(cluster: LintedCluster, node: NodeSpec): ExtensionUse {
  return {
    extensions: extensionsOf(cluster, node),
    platform: node.platform,
    talos: node.talos,
    arch: node.image.arch,
    isVirtual: isVirtual(node) || undefined,
    isOwnInstaller: ownInstaller(node) !== undefined,
    isOwnFactory: (node.image.factory ?? ownInstaller(node)) !== undefined,
  };
}

/** Without the agent device, the service waits forever and blocks the boot. Without the service, Proxmox waits for a reply at every shutdown. */
function checkGuestAgent(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const agent = node.proxmox?.agent;
  // The content of a custom image is not known.
  if (typeof agent !== 'boolean' || (node.image.schematic ?? ownInstaller(node)) !== undefined) return [];

  const hasExtension = extensionsOf(cluster, node).some((name) => shortName(name) === 'qemu-guest-agent');
  if (agent === hasExtension) return [];

  const finding = agent
    ? ({
        severity: 'warning',
        rule: 'guest-agent',
        message: `\`${node.name}\` has the guest agent device, but its image has no qemu-guest-agent. Proxmox waits for the agent, and cannot learn the VM's address`,
        hint: 'Add `hardware: [qemu]`, or remove `agent: true`.',
      } as const)
    : ({
        severity: 'error',
        rule: 'guest-agent',
        message: `the image of \`${node.name}\` has qemu-guest-agent, but the virtual machine has no device for it. The agent waits forever, so the boot does not finish`,
        hint: 'Write `proxmox: {agent: true}`, or remove the extension.',
      } as const);

  return [nodeFinding(cluster, node, finding, [['proxmox', 'agent']])];
}

/** A service document has no effect without its extension. A cluster-wide document is fine if any node has the extension. */
function checkServiceDocuments(cluster: ConfiguredCluster): readonly Finding[] {
  const known = new Map<NodeSpec, ReturnType<typeof servicesOf>>();
  const hasService = (node: NodeSpec, name: string): boolean => {
    const services = known.get(node) ?? servicesOf(extensionsOf(cluster, node), node.talos);
    known.set(node, services);
    return services.has(name);
  };
  const seen = new Set<PatchDocument>();

  return cluster.nodes.flatMap((node) =>
    // The content of a custom image is not known.
    (node.image.schematic ?? ownInstaller(node)) !== undefined
      ? []
      : cluster.patchesOf(node).documents.flatMap((document) => {
          const name = serviceOf(document);
          const isOwn = document.patch.origin.layer.kind === 'node' || document.patch.origin.layer.kind === 'class';
          const nodes = isOwn ? [node] : cluster.nodes;
          if (name === undefined || seen.has(document) || nodes.some((one) => hasService(one, name))) return [];
          if (cluster.configOf(node)?.host.serviceConfigs?.includes(name) !== true) return [];

          seen.add(document);
          const where = document.place(['name']);

          return [
            {
              ...byRule('service-config-without-extension'),
              message: `ExtensionServiceConfig ${name}: no extension of ${isOwn ? `\`${node.name}\`` : 'any node'} has that service, so the document has no effect`,
              hint: `Add the extension to \`image: {extensions: […]}\`${findFeature(name).kind === 'exact' ? `, or write it as a feature: \`features: {${name}: …}\`` : ''}.`,
              node: isOwn ? node.name : undefined,
              where,
            } satisfies Finding,
          ];
        }),
  );
}

/** Lists the extensions from hardware profiles and features first, then the explicitly listed extensions. */
export function extensionsOf(cluster: LintedCluster, node: NodeSpec): readonly string[] {
  const brought = new Set([
    ...profilesOf(node).flatMap(({ extensions }) => extensions),
    ...featureImage(cluster, node).extensions.map(({ value }) => value),
  ]);
  return [...brought, ...node.image.extensions.filter((name) => !brought.has(shortName(name)))];
}

/** The valid ExtensionServiceConfig names for these extensions. Any name is valid if an extension is not in the catalogue. */
function servicesOf(extensions: readonly string[], talos: string): { has(name: string): boolean } {
  const found = extensions.map((name) => findExtension(name, talos));
  if (found.some(({ kind }) => kind === 'unknown')) return { has: () => true };

  return new Set(
    found.flatMap((lookup) =>
      lookup.kind === 'unknown'
        ? []
        : [
            ...(lookup.extension.config === undefined ? [] : [lookup.extension.config.document]),
            ...(lookup.extension.services ?? []).map((service) => service.replace(/^ext-/, '')),
          ],
    ),
  );
}

function serviceOf(document: PatchDocument): string | undefined {
  return document.kind === 'ExtensionServiceConfig' ? document.name : undefined;
}

function checkArguments(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  return lintKernelArgs(node.image.kernelArgs, node.talos).map((finding) =>
    nodeFinding(cluster, node, finding, [['image', 'kernelArgs']]),
  );
}

function checkProfiles(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  return profilesOf(node).flatMap(({ name, since, source }) => {
    if (since === undefined || isAtLeastMinor(node.talos, since)) return [];

    const message = `hardware \`${name}\` needs Talos ${since} or later, but \`${node.name}\` is set to ${node.talos}`;
    return [
      nodeFinding(
        cluster,
        node,
        {
          severity: (ownInstaller(node) ?? node.image.factory) === undefined ? 'error' : 'warning',
          rule: 'hardware-needs-newer-talos',
          message,
          source,
        },
        [['hardware', node.hardware.indexOf(name)], ['hardware']],
      ),
    ];
  });
}

function nodeFinding(cluster: LintedCluster, node: NodeSpec, finding: CatalogFinding, paths: readonly Path[]): Finding {
  const { severity, rule, message, hint, certain } = finding;
  return findingAt(
    cluster,
    { severity, rule, message, node: node.name, hint, certain },
    ...paths.map((path) => ['nodes', node.name, ...path]),
    ['nodes', node.name],
  );
}

function profilesOf(node: NodeSpec): readonly HardwareProfile[] {
  return node.hardware.flatMap((name) => {
    const lookup = findHardware(name);
    return lookup.kind === 'exact' ? [lookup.profile] : [];
  });
}

function modulesOf(document: PatchDocument): readonly KernelModule[] {
  if (document.kind === 'KernelModuleConfig')
    return document.name === undefined
      ? []
      : [{ name: document.name, parameters: textsAt(document.value, 'parameters') }];
  return listAt(document.value, 'machine', 'kernel', 'modules').flatMap((module) => {
    const name = valueAt(module, 'name');
    return typeof name === 'string' ? [{ name, parameters: textsAt(module, 'parameters') }] : [];
  });
}
