/**
 * Checks the extensions of one node together: pairs, conflicts, wrong platforms, services without their configuration. Pure; the rules come
 * from the extensions' sources and from operators' reports.
 */
import { byRule } from '../../reference/rules/rules.ts';
import type { CatalogFinding } from '../finding.ts';
import { VM_PLATFORMS } from '../platforms.ts';
import { compareVersions, isAtLeastMinor, tagOf } from '../version.ts';
import { isNewerThanExtensionList } from '../versions.ts';
import { awaitedEtcFiles, extensionSource, type Extension } from './extension.ts';
import { describeLookup, findExtension } from './extensions.ts';
import { mustBeListed, unlistedModules } from './modules.ts';
import { LEGACY_DRIVER, LEGACY_DRIVER_HINT } from '../nvidia.ts';

export interface ExtensionUse {
  /** Extension names as the user wrote them, with or without `siderolabs/`. */
  readonly extensions: readonly string[];
  readonly platform: string;
  readonly talos: string;
  readonly arch?: 'amd64' | 'arm64';
  /** Names of the ExtensionServiceConfig documents. If absent, the rules that check these documents are skipped. */
  readonly serviceConfigs?: readonly string[];
  /** Names of the EtcFileConfig documents; absent when not known. */
  readonly etcFiles?: readonly string[];
  /** Names under `machine.kernel.modules`, with their parameters; absent when not known. */
  readonly modules?: readonly { readonly name: string; readonly parameters?: readonly string[] }[];
  /** Add-ons of the cluster that need something on the node: `longhorn`, `trident`, `iscsi-csi`. */
  readonly addons?: readonly string[];
  /** Whether the machine is a virtual one even if its platform is `metal`. */
  readonly isVirtual?: boolean;
  /** A custom Image Factory or installer may have extensions that no catalogue knows. */
  readonly isOwnFactory?: boolean;
  /** The list describes a custom installer, so no factory has to know its names. */
  readonly isOwnInstaller?: boolean;
}

/** Talos' boot waits 70 minutes for every service, then restarts the machine (`constants.BootTimeout`). */
const BOOT_HANG_TEXT =
  'its service waits for ever, and Talos reboots a node that has not finished booting after 70 minutes';
const BOOT_HANG_SOURCE = 'https://github.com/siderolabs/talos/issues/14373';

export function lintExtensions(use: ExtensionUse): readonly CatalogFinding[] {
  const resolved = resolve(use);
  const names = new Set(resolved.found.map(({ name }) => name));

  return [
    ...resolved.findings,
    ...lintNvidia(names),
    ...lintConflicts(names, use.talos),
    ...lintCompanions(names),
    ...lintAddons(names, use.addons ?? []),
    ...lintPlatform(names, use),
    ...lintServices(resolved.found, use.serviceConfigs),
    ...lintFiles(resolved.found, use),
    ...lintModules(resolved.found, use),
  ];
}

interface ResolvedUse {
  readonly found: readonly Extension[];
  readonly findings: readonly CatalogFinding[];
}

const OWN_EXTENSION_HINT =
  'An extension of your own needs your own installer: `ichor image explain --imager` prints the command that builds it.';

function resolve(use: ExtensionUse): ResolvedUse {
  const found = new Map<string, Extension>();
  const findings: CatalogFinding[] = [];

  for (const written of use.extensions) {
    const lookup = findExtension(written, use.talos);
    const text = describeLookup(lookup, use.talos);

    if (text !== undefined && lookup.kind !== 'exact')
      findings.push({
        severity: severityOf(lookup.kind, use),
        rule: `extension-${lookup.kind}`,
        message: text,
        hint: lookup.kind === 'renamed' ? `Write ${lookup.extension.name}.` : undefined,
        ...(lookup.kind === 'unavailable' && lookup.extension.name === LEGACY_DRIVER && { hint: LEGACY_DRIVER_HINT }),
        ...(lookup.kind === 'unknown' && use.isOwnInstaller !== true && { hint: OWN_EXTENSION_HINT }),
      });

    if (lookup.kind === 'unknown') continue;

    const { extension } = lookup;
    if (found.has(extension.name))
      findings.push({ ...byRule('extension-twice'), message: `${extension.name} is listed twice` });
    found.set(extension.name, extension);

    if (use.arch !== undefined && extension.arch !== 'both' && extension.arch !== use.arch) {
      findings.push({
        ...byRule('extension-architecture'),
        message: `${extension.name} is empty on ${use.arch}: it has an effect only on ${extension.arch} machines`,
        source: extensionSource(extension),
      });
    }
  }

  return { found: [...found.values()], findings };
}

/**
 * An unknown extension is an error, because the public factory answers 400. It is only a warning for a custom factory or a newer Talos, whose
 * extensions the catalogue does not list.
 */
function severityOf(
  kind: 'exact' | 'renamed' | 'unavailable' | 'unknown',
  { talos, isOwnFactory, isOwnInstaller }: ExtensionUse,
): CatalogFinding['severity'] {
  if (kind === 'renamed' || (kind === 'unknown' && isOwnInstaller === true)) return 'notice';
  return isOwnFactory === true || isNewerThanExtensionList(talos) ? 'warning' : 'error';
}

const NVIDIA =
  /^(nvidia-open-gpu-kernel-modules|nonfree-kmod-nvidia|nvidia-container-toolkit|nvidia-fabricmanager)-(lts|production|new-feature)$/;

function lintNvidia(names: ReadonlySet<string>): readonly CatalogFinding[] {
  const nvidiaMatches = [...names].map((name) => NVIDIA.exec(name)).filter((match) => match !== null);
  if (nvidiaMatches.length === 0) return [];

  const source =
    'https://docs.siderolabs.com/talos/latest/configure-your-talos-cluster/hardware-and-drivers/nvidia-gpu';
  const findings: CatalogFinding[] = [];
  const branches = new Set(nvidiaMatches.map(([, , branch]) => branch));
  const kinds = nvidiaMatches.map(([, kind]) => kind);
  const drivers = nvidiaMatches.filter(
    ([, kind]) => kind === 'nvidia-open-gpu-kernel-modules' || kind === 'nonfree-kmod-nvidia',
  );

  if (branches.size > 1) {
    findings.push({
      ...byRule('nvidia-branch'),
      message: `NVIDIA extensions of two branches on one node: ${nvidiaMatches.map(([name]) => name).join(', ')}`,
      hint: 'Use the extensions of one branch only, such as -lts or -production.',
      source,
    });
  }

  if (drivers.length > 1 && branches.size === 1) {
    findings.push({
      ...byRule('nvidia-two-drivers'),
      message: `two NVIDIA kernel modules on one node: ${drivers.map(([name]) => name).join(', ')}`,
      hint: 'Keep one driver: the open modules for Turing and later, or nonfree for older cards.',
      source,
    });
  }

  if (drivers.length > 0 && !kinds.includes('nvidia-container-toolkit')) {
    findings.push({
      severity: 'warning',
      rule: 'nvidia-pair',
      message: `${drivers[0]?.[0]} without nvidia-container-toolkit-${drivers[0]?.[2]}: containers cannot use the GPU`,
      source,
    });
  }

  if (drivers.length === 0) {
    findings.push({
      severity: 'error',
      rule: 'nvidia-pair',
      message: `${nvidiaMatches[0]?.[0]} without a kernel module of the same branch: ${BOOT_HANG_TEXT}`,
      hint: `Add nvidia-open-gpu-kernel-modules-${nvidiaMatches[0]?.[2]} or nonfree-kmod-nvidia-${nvidiaMatches[0]?.[2]}.`,
      source: BOOT_HANG_SOURCE,
    });
  }

  return findings;
}

/** Extensions that widen the node's attack surface. */
const EXPOSING_EXTENSIONS: readonly { readonly name: string; readonly message: string; readonly hint: string }[] = [
  {
    name: 'thunderbolt',
    message: 'every device that is plugged in is authorised without asking',
    hint: 'Use it only if the Thunderbolt ports are physically secure.',
  },
  {
    name: 'nfs-utils',
    message: 'rpcbind listens on port 111 of all addresses',
    hint: 'Block the port with the ingress firewall (NetworkDefaultActionConfig), or use NFSv4, which needs no extension.',
  },
];

function lintConflicts(names: ReadonlySet<string>, talos: string): readonly CatalogFinding[] {
  const findings: CatalogFinding[] = [];
  if (names.has('stargz-snapshotter') && names.has('soci-snapshotter')) {
    findings.push({
      severity: 'warning',
      rule: 'extension-conflict',
      message: 'stargz-snapshotter and soci-snapshotter both make themselves the default snapshotter',
    });
  }

  const toolkit = [...names].find((name) => name.startsWith('nvidia-container-toolkit-'));
  if (names.has('nfs-utils') && toolkit !== undefined && isAtLeastMinor(talos, '1.12')) {
    const isBroken = compareVersions(talos, '1.12.3') < 0;
    findings.push({
      severity: isBroken ? 'error' : 'warning',
      rule: 'extension-conflict',
      message: `nfs-utils with ${toolkit} on Talos ${tagOf(talos)}: rpc-statd restarts in a loop, containerd's database breaks and the node is lost${isBroken ? '' : ' (seen on 1.12.0 to 1.12.2; operators keep them apart on later versions as well)'}`,
      hint: 'Keep nfs-utils off GPU nodes; NFSv4 needs no extension.',
      source: 'https://github.com/siderolabs/talos/issues/12667',
    });
  }

  for (const { name, message, hint } of EXPOSING_EXTENSIONS)
    if (names.has(name)) findings.push({ ...byRule('extension-opens'), message: `${name}: ${message}`, hint });

  if (names.has('mdadm') && isAtLeastMinor(talos, '1.14')) {
    findings.push({
      ...byRule('extension-no-op'),
      message: 'mdadm is empty from Talos 1.14 on: the tool is in the core OS',
      hint: 'Remove the mdadm extension.',
    });
  }

  return findings;
}

/** Extensions that need a companion extension to work fully, or at all. */
const COMPANIONS: readonly {
  readonly of: string;
  readonly needs: readonly string[];
  readonly severity: 'error' | 'warning' | 'notice';
}[] = [
  { of: 'gvisor-debug', needs: ['gvisor'], severity: 'warning' },
  { of: 'kata-containers-snp', needs: ['kata-containers'], severity: 'warning' },
  { of: 'kata-containers-nvidia-gpu-snp', needs: ['kata-containers', 'kata-containers-snp'], severity: 'warning' },
  { of: 'nfs-server', needs: ['nfsd', 'nfs-utils'], severity: 'error' },
  { of: 'dvb-m88ds3103', needs: ['dvb-cx23885'], severity: 'warning' },
  { of: 'trident-iscsi-tools', needs: ['iscsi-tools', 'multipath-tools', 'util-linux-tools'], severity: 'warning' },
  { of: 'soci-snapshotter', needs: ['fuse3'], severity: 'warning' },
  { of: 'nvidia-gdrdrv-device', needs: ['nvidia-open-gpu-kernel-modules-production'], severity: 'warning' },
  { of: 'chelsio-drivers', needs: ['chelsio-firmware'], severity: 'notice' },
];

function lintCompanions(names: ReadonlySet<string>): readonly CatalogFinding[] {
  return COMPANIONS.filter(({ of }) => names.has(of)).flatMap(({ of, needs, severity }) =>
    lintMissingExtensions(names, needs, of, severity),
  );
}

const ADDON_NEEDS: Readonly<Record<string, readonly string[]>> = {
  longhorn: ['iscsi-tools', 'util-linux-tools'],
  trident: ['trident-iscsi-tools', 'iscsi-tools', 'multipath-tools', 'util-linux-tools'],
  'iscsi-csi': ['iscsi-tools'],
  piraeus: ['drbd'],
};

function lintAddons(names: ReadonlySet<string>, addons: readonly string[]): readonly CatalogFinding[] {
  return addons.flatMap((addon) => lintMissingExtensions(names, ADDON_NEEDS[addon] ?? [], addon, 'error'));
}

function lintMissingExtensions(
  names: ReadonlySet<string>,
  needs: readonly string[],
  of: string,
  severity: CatalogFinding['severity'],
): readonly CatalogFinding[] {
  const absent = needs.filter((need) => !names.has(need));
  if (absent.length === 0) return [];

  return [
    {
      severity,
      rule: 'extension-companion',
      message: `${of} without ${absent.join(' and ')}`,
      hint: `Add ${absent.join(', ')} to the node's extensions.`,
    },
  ];
}

function lintPlatform(names: ReadonlySet<string>, use: ExtensionUse): readonly CatalogFinding[] {
  const findings: CatalogFinding[] = [];
  const isBareMetal = use.isVirtual === undefined ? use.platform === 'metal' : !use.isVirtual;
  const elsewhere = (name: string, where: string, ifVirtual = ''): void => {
    findings.push({
      ...byRule('extension-wrong-platform'),
      // The platform only suggests bare metal, because VMs often run the metal image.
      message: `${name} on ${isBareMetal ? 'bare metal' : `platform ${use.platform}`}: outside ${where} ${BOOT_HANG_TEXT}`,
      hint: `${ifVirtual === '' ? 'Remove' : `If the node is such a VM, write \`hardware: [${ifVirtual}]\` in place of the extension. If not, remove`} ${name} from this node's image.`,
      source: BOOT_HANG_SOURCE,
      certain: isBareMetal ? 'on-bare-metal' : undefined,
    });
  };
  if (names.has('qemu-guest-agent') && (isBareMetal || use.platform === 'vmware'))
    elsewhere('qemu-guest-agent', 'a QEMU virtual machine', isBareMetal ? 'qemu' : '');
  if (names.has('xen-guest-agent') && isBareMetal) elsewhere('xen-guest-agent', 'Xen');
  if (names.has('hyperv-guest-agent') && isBareMetal) elsewhere('hyperv-guest-agent', 'Hyper-V');

  for (const microcode of ['intel-ucode', 'amd-ucode']) {
    if (names.has(microcode) && VM_PLATFORMS.includes(use.platform) && use.isVirtual !== false) {
      findings.push({
        ...byRule('microcode-in-vm'),
        message: `${microcode} in a virtual machine does nothing: the hypervisor owns the microcode`,
      });
    }
  }

  if (names.has('metal-agent'))
    findings.push({
      ...byRule('extension-not-for-nodes'),
      message: 'metal-agent belongs in agent-mode images of the Omni bare-metal provider, not on a cluster node',
    });

  if (names.has('hello-world-service'))
    findings.push({
      ...byRule('extension-not-for-nodes'),
      message: 'hello-world-service is a demonstration that listens on port 80',
    });

  return findings;
}

function lintServices(found: readonly Extension[], configs: readonly string[] | undefined): readonly CatalogFinding[] {
  if (configs === undefined) return [];

  const findings: CatalogFinding[] = [];
  for (const extension of found) {
    const { config } = extension;
    if (config?.isRequired !== true || configs.includes(config.document)) continue;

    findings.push({
      ...byRule('extension-not-configured'),
      message: `${extension.name} has no ExtensionServiceConfig named ${config.document}: ${BOOT_HANG_TEXT}`,
      hint: `The document must provide ${config.reads}.`,
      source: BOOT_HANG_SOURCE,
    });
  }

  for (const config of configs) {
    const isUsed = found.some(
      (extension) => extension.config?.document === config || extension.services?.includes(`ext-${config}`) === true,
    );
    if (!isUsed)
      findings.push({
        ...byRule('service-config-without-extension'),
        message: `ExtensionServiceConfig ${config}: no extension of the image has that service, so it does nothing`,
      });
  }

  return findings;
}

function lintFiles(found: readonly Extension[], { talos, etcFiles }: ExtensionUse): readonly CatalogFinding[] {
  return found.flatMap((extension) =>
    awaitedEtcFiles(extension, talos)
      .filter((file) => etcFiles?.includes(file) === false)
      .map((file) => ({
        ...byRule('extension-not-configured'),
        message: `${extension.name} has no EtcFileConfig named ${file}: ${BOOT_HANG_TEXT}`,
        hint: `From Talos ${extension.etcFiles?.since} on, the extension reads the host's /etc/${file} and ignores ExtensionServiceConfig. Add the patch \`{apiVersion: v1alpha1, kind: EtcFileConfig, name: ${file}, contents: …}\`.`,
        source: BOOT_HANG_SOURCE,
      })),
  );
}

function lintModules(found: readonly Extension[], { modules, talos }: ExtensionUse): readonly CatalogFinding[] {
  if (modules === undefined) return [];

  const findings: CatalogFinding[] = [];
  const listed = modules.map(({ name }) => name);

  for (const extension of found) {
    const unlisted = unlistedModules(extension, listed);
    const absent = unlisted.filter((module) => mustBeListed(module, talos));
    if (absent.length === 0) continue;

    // Each module of a driver loads the main one, which is all that a service waits for.
    const isWaitedFor = unlisted.length === extension.modules?.length && waitsForModules(extension, found);
    const what = `${extension.name}: Talos loads ${absent.join(', ')} only when listed under machine.kernel.modules`;
    findings.push({
      severity: isWaitedFor ? 'error' : 'warning',
      rule: 'module-not-listed',
      message: isWaitedFor
        ? `${what}; without them ${BOOT_HANG_TEXT}`
        : `${what}; anything that depends on these modules fails until they are loaded`,
      hint: `Add the patch \`machine: { kernel: { modules: [${unlisted.map((name) => `{ name: ${name} }`).join(', ')}] } }\`. ${extension.modulesNote ?? ''}`.trim(),
      source: isWaitedFor ? BOOT_HANG_SOURCE : extensionSource(extension),
    });
  }

  const drbd = modules.find(({ name }) => name === 'drbd');
  if (
    drbd !== undefined &&
    found.some(({ name }) => name === 'drbd') &&
    drbd.parameters?.includes('usermode_helper=disabled') !== true
  ) {
    findings.push({
      ...byRule('module-parameter'),
      message: 'the module drbd needs the parameter usermode_helper=disabled on Talos',
    });
  }

  return findings;
}

/** True if a service waits for a device from the extension's modules: ext-zfs-service, or the toolkit's ext-nvidia-persistenced. */
function waitsForModules({ name }: Extension, found: readonly Extension[]): boolean {
  if (name === 'zfs') return true;
  const isDriver = /^(nvidia-open-gpu-kernel-modules|nonfree-kmod-nvidia)-/.test(name);
  return isDriver && found.some((other) => /^nvidia-(container-toolkit|fabricmanager)-/.test(other.name));
}
