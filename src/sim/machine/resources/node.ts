/** Resources about the node itself: stage, version, hardware, extensions, META. */
import { kernelValuesOf } from '../remembered.ts';
import { isContainer, kernelBootId } from '../container.ts';
import { stringify } from 'yaml';
import { seededUuid } from '../../seeded.ts';
import {
  hasApiServiceConfigs,
  hasBootIdResource,
  hasImageFactorySchematics,
  hasUnattendedInstall,
  machineConfigIsWrapped,
  nameIsInVersionResource,
} from '../../versions.ts';
import type { Machine, Revision, Run } from '../state.ts';
import { hasDriver, loadedModules } from '../devices.ts';
import { serviceProto } from './kubernetes-protos.ts';
import { machineStatusProto } from './health-protos.ts';
import { protoField } from './proto-field.ts';
import { singleResource, type Projection, type ResourceDraft, type RunningView } from './resource.ts';
import { entryOf } from '../boot-loader.ts';
import { argumentsOf, hasSystemdBoot, slotOf } from '../grub.ts';
import { getsNoTime } from '../time-sync.ts';
import { isLinkLocal } from '../../../spec/ip.ts';
import { isOfKubernetes } from './address-filter.ts';

export const NODE_PROJECTIONS: Readonly<Record<string, Projection>> = {
  'MachineStatuses.runtime.talos.dev': ({ run }) => [
    {
      id: 'machine',
      owner: 'runtime.MachineStatusController',
      spec: { stage: run.stage, status: { ready: run.ready, unmetConditions: run.unmet } },
      proto: machineStatusProto(run),
    },
  ],
  'MachineTypes.config.talos.dev': ({ run }) => [
    {
      id: 'machine-type',
      owner: 'config.MachineTypeController',
      spec: run.config?.facts.isComplete === true ? run.config.facts.role : 'unknown',
    },
  ],
  'Versions.runtime.talos.dev': ({ run }) =>
    singleResource('version', 'runtime.VersionController', {
      ...(nameIsInVersionResource(run.version) ? { name: 'Talos' } : {}),
      version: run.version.text,
    }),
  'BootIDs.runtime.talos.dev': ({ run, machine }) =>
    hasBootIdResource(run.version)
      ? singleResource('boot-id', 'runtime.BootIDController', { bootID: kernelBootId(machine, run) })
      : [],
  'KernelCmdlines.runtime.talos.dev': (view) =>
    singleResource('cmdline', 'runtime.KernelCmdlineController', { cmdline: kernelCmdline(view) }),
  'BootedEntries.talos.dev': ({ run, machine }) =>
    hasSystemdBoot(machine) && run.source === 'disk'
      ? singleResource('bootedentry', 'runtime.BootedEntryController', {
          bootedEntry: entryOf(run.image).toLowerCase(),
        })
      : [],
  'SecurityStates.talos.dev': ({ machine, run }) =>
    singleResource('securitystate', 'runtime.SecurityStateController', {
      secureBoot: machine.definition.hasSecureBoot === true,
      selinuxState: enforcesSelinux(run) ? 'enabled, enforcing' : 'enabled, permissive',
      fipsState: 'disabled',
      bootedWithUKI: hasSystemdBoot(machine),
    }),
  'PlatformMetadatas.talos.dev': ({ machine }) =>
    singleResource('platformmetadata', 'network.PlatformConfigApplyController', {
      platform: machine.definition.platform,
    }),
  'Diagnostics.runtime.talos.dev': diagnostics,
  'Services.v1alpha1.talos.dev': ({ run }) =>
    Object.entries(run.services)
      .filter(([, service]) => service.state === 'Running')
      .map(([id, service]) => ({
        id,
        owner: 'v1alpha1.ServiceController',
        spec: { running: true, healthy: service.healthy === true, unknown: service.healthy === undefined },
        proto: serviceProto(service.healthy),
      })),
  'APIServiceConfigs.runtime.talos.dev': ({ run }) => {
    if (!hasApiServiceConfigs(run.version)) return [];

    const isOpen = run.api.kind === 'maintenance';
    return singleResource('apid', 'runtime.APIServiceConfigController', {
      listenAddress: ':50000',
      nodeRoutingDisabled: isOpen,
      readonlyRoleMode: isOpen,
      skipVerifyingClientCert: isOpen,
    });
  },
  'MaintenanceServiceConfigs.runtime.talos.dev': ({ network }) =>
    singleResource('maintenance', 'runtime.MaintenanceConfigController', {
      listenAddress: ':50000',
      reachableAddresses: network.addresses.map((address) => address.ip),
    }),
  'UnattendedInstallStatuses.runtime.talos.dev': (view) =>
    hasUnattendedInstall(view.run.version) ? unattendedInstall(view) : [],
  'LoadedKernelModules.runtime.talos.dev': (view) =>
    loadedModules(view).map((id) => ({
      id,
      owner: 'runtime.LoadedKernelModuleController',
      spec: { size: 16384, referenceCount: 0, state: 'Live', address: '0x0000000000000000' },
    })),
  'KernelParamStatuses.runtime.talos.dev': ({ run }) =>
    kernelValuesOf(run).map(({ id, current, original }) => ({
      id,
      owner: 'runtime.KernelParamSpecController',
      spec: { current, default: original, unsupported: false },
    })),
  'ExtensionServiceConfigStatuses.runtime.talos.dev': ({ run }) =>
    (run.config?.facts.extensionServices ?? []).map((id) => ({
      id,
      owner: 'runtime.ExtensionServiceConfigFilesController',
      spec: { specVersion: run.following[`ext-${id}`]?.wanted ?? '1' },
      updatedMs: run.following[`ext-${id}`]?.wantedAt,
    })),
  'WatchdogTimerStatuses.runtime.talos.dev': ({ run }) => {
    const watchdog = run.config?.facts.watchdog;
    return watchdog === undefined
      ? []
      : singleResource('timer', 'runtime.WatchdogTimerController', { ...watchdog, feedInterval: '20s' });
  },
  'PCIDevices.hardware.talos.dev': pciDevices,
  'MetaKeys.runtime.talos.dev': ({ machine }) =>
    Object.entries(machine.meta).map(([id, value]) => ({ id, owner: 'runtime.MetaController', spec: { value } })),
  'TimeStatuses.v1alpha1.talos.dev': ({ machine, run, network }) => {
    const synced = !(run.lacksTime ?? getsNoTime(machine, run, network.timeservers));
    const spec = { synced, epoch: 0, syncDisabled: false };
    return [{ id: 'node', owner: 'time.SyncController', spec, updatedMs: synced ? undefined : run.startedAt }];
  },
  'SystemInformations.hardware.talos.dev': ({ machine: { definition } }) =>
    isContainer({ definition })
      ? []
      : singleResource('systeminformation', 'hardware.SystemInfoController', {
          manufacturer: definition.manufacturer ?? 'QEMU',
          productName: definition.productName ?? 'Standard PC (Q35 + ICH9, 2009)',
          version: '1.0',
          serialnumber: definition.serial,
          uuid: definition.uuid,
          wakeUpType: 'Power Switch',
          skuNumber: '',
        }),
  'Processors.hardware.talos.dev': ({ machine: { definition } }) =>
    singleResource('CPU-0', 'hardware.SystemInfoController', {
      socket: 'CPU 0',
      manufacturer: definition.manufacturer ?? 'QEMU',
      productName: 'Virtual CPU',
      maxSpeedMhz: 3000,
      bootSpeedMhz: 3000,
      status: 65,
      coreCount: definition.cores,
      coreEnabled: definition.cores,
      threadCount: definition.cores,
    }),
  'MemoryModules.hardware.talos.dev': ({ machine: { definition } }) =>
    singleResource('DIMM-0', 'hardware.SystemInfoController', {
      sizeMiB: Math.round(definition.memoryBytes / 2 ** 20),
      deviceLocator: 'DIMM 0',
      manufacturer: definition.manufacturer ?? 'QEMU',
    }),
  'ExtensionStatuses.runtime.talos.dev': extensions,
  'ImageFactorySchematics.runtime.talos.dev': ({ run }) =>
    run.image.schematic === undefined || !hasImageFactorySchematics(run.version)
      ? []
      : singleResource('image-factory-schematic', 'runtime.ImageFactorySchematicController', {
          schematicId: run.image.schematic,
          flavor: 'metal',
          apiUrl: 'https://factory.talos.dev/',
        }),
  'MachineConfigs.config.talos.dev': machineConfigs,
  'Environments.runtime.talos.dev': () =>
    singleResource('machined', 'runtime.EnvironmentController', { variables: ['HOME=/', 'TERM=linux'] }),
};

export function kernelCmdline({ run, machine }: RunningView): string {
  const args = [
    'talos.platform=' + machine.definition.platform,
    'console=tty0',
    'init_on_alloc=1',
    'slab_nomerge=',
    'pti=on',
    'consoleblank=0',
    'nvme_core.io_timeout=4294967295',
    'printk.devkmsg=on',
  ];
  const added = argumentsOf(run.image);

  // `-key` and `-key=value` remove one of the imager's default arguments.
  const removed = added.filter((argument) => argument.startsWith('-')).map((argument) => argument.slice(1));
  const kept = args.filter((argument) => !removed.some((key) => argument === key || argument.startsWith(`${key}=`)));
  const loader = run.isStartedByGrub === true ? [`BOOT_IMAGE=/${slotOf(run.image)}/vmlinuz`] : [];
  return [...loader, ...kept, ...added.filter((argument) => !argument.startsWith('-'))].join(' ');
}

/** The schematic text that the factory embeds in an image, rebuilt from the image's known content. */
function schematicText({ extensions = [], kernelArgs = [], overlay }: RunningView['run']['image']): string {
  const official = extensions.map((name) => (name.includes('/') ? name : `siderolabs/${name}`));
  return stringify({
    overlay,
    customization: {
      ...(kernelArgs.length === 0 ? {} : { extraKernelArgs: kernelArgs }),
      ...(official.length === 0 ? {} : { systemExtensions: { officialExtensions: official } }),
    },
  });
}

const HOST_BRIDGE = { address: '0000:00:00.0', vendorId: '8086', productId: '29c0', classId: '0600', driver: '' };

function pciDevices(view: RunningView): readonly ResourceDraft[] {
  const devices = (view.machine.definition.devices ?? []).filter(({ vendorId }) => vendorId !== '');
  const bridge = view.machine.definition.platform === 'container' ? [] : [HOST_BRIDGE];

  return [...bridge, ...devices].map((device) => ({
    id: device.address,
    owner: 'hardware.PCIDevicesController',
    spec: {
      class_id: `0x${device.classId.slice(0, 2)}`,
      subclass_id: `0x${device.classId.slice(2)}`,
      vendor_id: `0x${device.vendorId}`,
      product_id: `0x${device.productId}`,
      ...(hasDriver(view, device) ? { driver: device.driver } : {}),
    },
  }));
}

/** Image Factory marks its images with a virtual extension named `schematic`. */
function extensions({ run }: RunningView): readonly ResourceDraft[] {
  const { image } = run;
  const names = image.extensions ?? [];
  const real = names.map((name, index) => {
    const short = name.replace(/^siderolabs\//, '');
    return {
      id: `${String(index).padStart(3, '0')}.ghcr.io-siderolabs-${short}-${run.version.text.slice(1)}`,
      owner: 'runtime.ExtensionStatusController',
      spec: {
        image: `ghcr.io/siderolabs/${short}:${run.version.text.slice(1)}`,
        metadata: {
          name: short,
          version: run.version.text.slice(1),
          author: 'Sidero Labs',
          description: '',
          compatibility: { talos: { version: '>= v1.5.0' } },
        },
      },
    };
  });
  if (image.schematic === undefined) return real;

  const schematic = {
    id: `${String(names.length).padStart(3, '0')}.schematic`,
    owner: 'runtime.ExtensionStatusController',
    spec: {
      image: '',
      metadata: {
        name: 'schematic',
        version: image.schematic,
        author: 'Image Factory',
        description: 'Virtual extension which specifies the schematic of the image built with Image Factory.',
        compatibility: { talos: { version: '' } },
        extraInfo: schematicText(image),
      },
    },
  };

  return [...real, schematic];
}

/** The MachineConfig resources. Their spec is the config itself on Talos 1.11, and a YAML string that holds the config since 1.12. */
function machineConfigs({ run }: RunningView): readonly ResourceDraft[] {
  const { active, persistent } = run.revisions ?? {};
  const draft = (id: string, text: string, revision: Revision | undefined): ResourceDraft => ({
    ...formOf(id, text),
    ...(revision === undefined ? {} : { version: revision.version, updatedMs: revision.at }),
  });
  const formOf = (id: string, text: string): ResourceDraft => {
    // talosctl reads this one type from its protobuf form: one field that holds the text.
    const proto = new Uint8Array(protoField(1, text));
    if (!machineConfigIsWrapped(run.version)) return { id, spec: text, yaml: text, proto };
    return { id, spec: text, yaml: blockScalar(text), annotations: { 'talos.dev/yaml-spec': '1' }, proto };
  };
  const drafts: ResourceDraft[] = [];

  // Only an apply creates the `persistent` resource. Loading the config from disk does not.
  if (run.stored !== undefined && persistent !== undefined) drafts.push(draft('persistent', run.stored, persistent));
  if (run.config !== undefined) drafts.push(draft('v1alpha1', run.config.text, active));
  return drafts;
}

/** A YAML literal block, indented as Go writes it. Without indentation, a `---` in the text would end the block. */
function blockScalar(text: string): string {
  const body = text.endsWith('\n') ? text.slice(0, -1) : text;
  const lines = body.split('\n').map((line) => (line === '' ? '' : `    ${line}`));
  return `|${text.startsWith(' ') ? '4' : ''}${text.endsWith('\n') ? '' : '-'}\n${lines.join('\n')}\n`;
}

function unattendedInstall({ run, machine }: RunningView): readonly ResourceDraft[] {
  const desiredInstall = run.config?.facts.install;
  if (desiredInstall?.isUnattended !== true) return [];

  const { phase, error } = installPhase(machine, run);
  return singleResource('unattended-install', 'runtime.UnattendedInstallController', {
    image: desiredInstall.image,
    phase,
    error,
  });
}

function installPhase({ installation, jobs, installError }: Machine, run: Run): InstallPhase {
  if (installation !== undefined) return { phase: run.source === 'disk' ? 'installed' : 'waiting-for-reboot' };
  if (jobs['install-again'] !== undefined) return { phase: 'failed', error: installError };
  return jobs['install'] !== undefined || jobs['install-failed'] !== undefined
    ? { phase: 'installing' }
    : { phase: 'pending', error: 'no disk matched the selector' };
}

interface InstallPhase {
  readonly phase: 'pending' | 'installing' | 'failed' | 'waiting-for-reboot' | 'installed';
  readonly error?: string;
}

/** Only `AddressOverlapCheck` is simulated. Talos raises it if the pod and Service CIDRs leave the host no address at all. */
function diagnostics({ run, network }: RunningView): readonly ResourceDraft[] {
  if (run.config?.facts.isComplete !== true) return [];

  const routed = network.addresses.filter(({ source, ip }) => source !== 'vip' && !isLinkLocal(ip));
  if (routed.length === 0 || !routed.every(({ ip }) => isOfKubernetes(run, ip))) return [];

  return singleResource('address-overlap', 'runtime.DiagnosticsController', {
    message: 'host and Kubernetes pod/service CIDR addresses overlap',
    details: [
      `host routed addresses: ${JSON.stringify(network.addresses.map((address) => `${address.ip}/${address.prefix}`))}`,
      `Kubernetes pod CIDRs: ${JSON.stringify(run.config.facts.podCidrs)}`,
      `Kubernetes service CIDRs: ${JSON.stringify(run.config.facts.serviceCidrs)}`,
    ],
  });
}

export function nodeIdentity(view: RunningView): string {
  return Buffer.from(seededUuid(view.world.seed, `${view.name}/identity`))
    .toString('base64')
    .replace(/[=+/]/g, '')
    .slice(0, 44);
}

export function enforcesSelinux({ image }: RunningView['run']): boolean {
  return argumentsOf(image).includes('enforcing=1');
}
