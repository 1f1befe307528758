/** Migration rules for the settings that 1.14 moved out of `machine`: kernel, resolver, kubelet, node registration, installation. */
import type { PlainValue } from '../documents-text.ts';
import { diskFieldExpression, diskSizeExpression } from '../disk-field.ts';
import { diskPathExpression } from '../disk-path.ts';
import { isWholeConfig } from './whole-config.ts';
import {
  deletion,
  entryTarget,
  listOf,
  moveRule,
  noticeRule,
  recordOf,
  target,
  textOf,
  textsOf,
  conversionRule,
} from './rule.ts';
import type { FoundField, MigrationRule, RuleOutcome, Target } from './rule.ts';

const MANIFESTS_FOLDER: MigrationRule = {
  since: '1.14',
  path: ['machine', 'kubelet', 'disableManifestsDirectory'],
  apply: ({ plain }) => ({
    targets: [],
    [plain === false ? 'losses' : 'notices']: [
      'is dropped: Talos 1.14 reads static pods from KubeStaticPodConfig only',
    ],
  }),
};

export const MACHINE_RULES: readonly MigrationRule[] = [
  moveRule('1.14', 'machine.sysctls', 'SysctlConfig', 'params'),
  moveRule('1.14', 'machine.sysfs', 'SysfsConfig', 'params'),
  conversionRule('1.14', 'machine.kernel.modules', ({ plain }) => kernelModules(plain)),
  moveRule('1.14', 'machine.udev.rules', 'UdevRulesConfig', 'rules'),
  moveRule('1.14', 'machine.baseRuntimeSpecOverrides', 'CRIBaseRuntimeSpecConfig', 'overrides'),
  { since: '1.13', until: '1.13', path: ['machine', 'features', 'hostDNS'], apply: hostDnsOff },
  { since: '1.14', path: ['machine', 'features', 'hostDNS'], apply: hostDns },
  moveRule('1.14', 'machine.features.imageCache.localEnabled', 'ImageCacheConfig', 'local.enabled'),
  { since: '1.14', path: ['machine', 'features', 'kubePrism'], apply: kubePrism },
  { since: '1.14', path: ['machine', 'features', 'kubernetesTalosAPIAccess'], apply: talosApiAccess },
  moveRule('1.14', 'machine.nodeLabels', 'KubeNodeConfig', 'labels'),
  moveRule('1.14', 'machine.nodeAnnotations', 'KubeNodeConfig', 'annotations'),
  moveRule('1.14', 'machine.nodeTaints', 'KubeNodeConfig', 'taints'),
  moveRule('1.14', 'machine.kubelet.nodeIP', 'KubeNodeConfig', 'nodeIP'),
  moveRule('1.14', 'machine.kubelet.registerWithFQDN', 'KubeNodeConfig', 'registerWithFQDN'),
  moveRule('1.14', 'machine.kubelet.skipNodeRegistration', 'KubeNodeConfig', 'skipNodeRegistration'),
  ...[
    moveRule('1.14', 'machine.kubelet.image', 'KubeletConfig', 'image'),
    moveRule('1.14', 'machine.kubelet.extraConfig', 'KubeletConfig', 'config'),
    moveRule('1.14', 'machine.kubelet.extraArgs', 'KubeletConfig', 'extraArgs'),
    moveRule('1.14', 'machine.kubelet.clusterDNS', 'KubeletConfig', 'clusterDNS'),
    moveRule(
      '1.14',
      'machine.kubelet.defaultRuntimeSeccompProfileEnabled',
      'KubeletConfig',
      'defaultRuntimeSeccompProfileEnabled',
    ),
    MANIFESTS_FOLDER,
  ].map(skipIfExtraMounts),
  moveRule('1.14', 'machine.kubelet.credentialProviderConfig', 'KubeCredentialProviderConfig', 'configuration'),
  noticeRule(
    '1.14',
    'machine.kubelet.extraMounts',
    'is not migrated: Talos 1.14 has no document for it, and refuses machine.kubelet beside a KubeletConfig. To keep it, delete the KubeletConfig ($patch: delete) and put all kubelet settings in machine.kubelet, including defaultRuntimeSeccompProfileEnabled: true. In a cluster file, `kubernetes` determines the kubelet image; elsewhere, set the image too',
  ),
  conversionRule('1.14', 'machine.pods', ({ plain }) =>
    listOf(plain).map((pod) => target('KubeStaticPodConfig', { pod: plainOf(pod) }, podName(pod))),
  ),
  conversionRule('1.14', 'machine.controlPlane.controllerManager.disabled', ({ plain }) => [
    target('KubeControllerManagerConfig', { enabled: plain !== true }),
  ]),
  conversionRule('1.14', 'machine.controlPlane.scheduler.disabled', ({ plain }) => [
    target('KubeSchedulerConfig', { enabled: plain !== true }),
  ]),
  { since: '1.12', path: ['machine', 'install', 'extraKernelArgs'], apply: kernelArguments },
  { since: '1.14', path: ['machine', 'install'], apply: installation },
];

/** Skips the rule if `extraMounts` is set. That field requires deleting the KubeletConfig, which would lose the moved settings. */
function skipIfExtraMounts(rule: MigrationRule): MigrationRule {
  return {
    ...rule,
    apply(found) {
      const { extraMounts } = recordOf(recordOf(recordOf(found.root)['machine'])['kubelet']);
      return listOf(extraMounts).length > 0 ? { targets: [], stays: true } : rule.apply(found);
    },
  };
}

/** Converts free-form YAML data to a PlainValue. */
export function plainOf(value: unknown): PlainValue {
  if (
    value === null ||
    typeof value === 'string' ||
    typeof value === 'number' ||
    typeof value === 'boolean' ||
    typeof value === 'bigint'
  )
    return value;

  if (Array.isArray(value)) return value.map(plainOf);

  return Object.fromEntries(Object.entries(recordOf(value)).map(([key, inner]) => [key, plainOf(inner)]));
}

function kernelModules(plain: unknown): readonly Target[] {
  return listOf(plain).map((module) => {
    const { name, parameters } = recordOf(module);
    return entryTarget(
      module,
      'KernelModuleConfig',
      parameters === undefined ? {} : { parameters: textsOf(parameters) },
      textOf(name),
    );
  });
}

function hostDnsOff({ plain }: FoundField): RuleOutcome {
  const { enabled, forwardKubeDNSToHost } = recordOf(plain);
  const notice = 'Talos 1.13 refuses `enabled: false` unless `forwardKubeDNSToHost: false` is also set';
  return { targets: [], stays: true, notices: enabled === false && forwardKubeDNSToHost !== false ? [notice] : [] };
}

/** Disabling host DNS also turns off its two sub-options. The generated config may enable them, and Talos rejects that with `enabled: false`. */
function hostDns({ node, plain }: FoundField): RuleOutcome {
  const off = { enabled: false, forwardKubeDNSToHost: false, resolveMemberNames: false };
  const isOff = recordOf(plain)['enabled'] === false;
  return { targets: [target('ResolverConfig', { hostDNS: isOff ? off : node })] };
}

/**
 * Warns that `extraKernelArgs` conflicts with `grubUseUKICmdline: true`, which Talos generates from 1.12 on. An older full config lacks that
 * setting, so it gets no warning.
 */
function kernelArguments({ root }: FoundField): RuleOutcome {
  const { install } = recordOf(recordOf(root)['machine']);
  const isAccepted = isWholeConfig(root) || recordOf(install)['grubUseUKICmdline'] === false;
  const notice =
    'Talos 1.12 and later refuses it beside `grubUseUKICmdline: true`, which generated configs set: put the arguments into the image (schematic), or write `grubUseUKICmdline: false` here';
  return { targets: [], stays: true, notices: isAccepted ? [] : [notice] };
}

function kubePrism({ plain }: FoundField): RuleOutcome {
  const { enabled, port } = recordOf(plain);
  if (enabled === false) return { targets: [deletion('KubePrismConfig')] };
  return { targets: [target('KubePrismConfig', { port: typeof port === 'number' ? port : 7445 })] };
}

function talosApiAccess({ plain }: FoundField): RuleOutcome {
  const { allowedKubernetesNamespaces, allowedRoles, enabled } = recordOf(plain);
  if (enabled === false)
    return { targets: [], notices: ['is dropped: without KubeTalosAPIAccessConfig, pods have no access'] };

  const fields = {
    allowedRoles: textsOf(allowedRoles),
    allowedKubernetesNamespaces: textsOf(allowedKubernetesNamespaces),
  };

  return { targets: [target('KubeTalosAPIAccessConfig', fields)] };
}

function podName(pod: unknown): string {
  return textOf(recordOf(recordOf(pod)['metadata'])['name']);
}

/** UnattendedInstallConfig requires a disk selector, so a patch that only sets the image or arguments cannot be migrated. */
function installation({ plain }: FoundField): RuleOutcome {
  const { disk, diskSelector, extraKernelArgs, image, legacyBIOSSupport, wipe } = recordOf(plain);
  const losses: string[] = [];
  if (listOf(extraKernelArgs).length > 0)
    losses.push('extraKernelArgs is dropped: from 1.14 on, kernel arguments are part of the image (schematic)');

  // Talos ignores `disk` if there is a selector.
  const hasSelector = Object.keys(recordOf(diskSelector)).length > 0;
  const match =
    !hasSelector && typeof disk === 'string' && disk !== ''
      ? diskPathExpression(disk)
      : selectorExpression(recordOf(diskSelector));
  if (match === undefined) {
    return {
      targets: [],
      stays: true,
      notices: [
        'is not migrated: UnattendedInstallConfig needs a disk selector that this section does not provide; write the document yourself, with a selector and these settings',
      ],
    };
  }

  if (legacyBIOSSupport === true)
    losses.push(
      'legacyBIOSSupport is dropped: UnattendedInstallConfig does not have it, and a machine whose BIOS needs it may not boot after a reinstall',
    );

  const notices = UNUSED_BY_INSTALLER.filter((key) => key in recordOf(plain)).map(
    (key) => `${key} is dropped: UnattendedInstallConfig does not have it`,
  );
  const fields = {
    ...(typeof image === 'string' ? { 'installer.image': image } : {}),
    'provisioning.diskSelector.match': match,
    ...(typeof wipe === 'boolean' ? { 'provisioning.wipe': wipe } : {}),
  };

  return { targets: [target('UnattendedInstallConfig', fields)], losses, notices };
}

/** They no longer change an install. `grubUseUKICmdline` does only beside `extraKernelArgs`. */
const UNUSED_BY_INSTALLER = ['bootloader', 'extensions', 'grubUseUKICmdline'];

const SELECTOR_FIELDS: Readonly<Record<string, string>> = {
  model: 'model',
  serial: 'serial',
  modalias: 'modalias',
  uuid: 'uuid',
  wwid: 'wwid',
  busPath: 'bus_path',
};

/** Talos adds this to every old selector: without it, loop devices and CD-ROMs match, too. */
const REAL_DISKS = ['disk.transport != ""', '!disk.readonly', '!disk.cdrom'];

/** Returns undefined if any selector field has no exact CEL equivalent. */
function selectorExpression(selector: Readonly<Record<string, unknown>>): string | undefined {
  const terms: string[] = [];
  for (const [key, value] of Object.entries(selector)) {
    const term = selectorTerm(key, textOf(value));
    if (term === undefined) return undefined;
    terms.push(term);
  }

  return terms.length === 0 ? undefined : [...terms, ...REAL_DISKS].join(' && ');
}

function selectorTerm(key: string, value: string): string | undefined {
  if (key === 'type') return typeTerm(value);
  if (key === 'size') return diskSizeExpression(value);
  const field = SELECTOR_FIELDS[key];
  return field === undefined || value === '' ? undefined : diskFieldExpression(field, value);
}

function typeTerm(type: string): string | undefined {
  if (type === 'nvme') return 'disk.transport == "nvme"';
  if (type === 'sd') return 'disk.transport == "mmc"';
  if (type === 'hdd') return 'disk.rotational';
  return type === 'ssd' ? '!disk.rotational' : undefined;
}
