/** The smaller services: storage, cluster health, inspect, lifecycle, images. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { durationFromMs } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError, type ServiceImpl } from '@connectrpc/connect';
import { sleep } from '../../base/system.ts';
import type { ClusterService } from '../../gen/proto/cluster/cluster_pb.ts';
import { ContainerDriver, ContainerdNamespace, type ContainerdInstance } from '../../gen/proto/common/common_pb.ts';
import type { InspectService } from '../../gen/proto/inspect/inspect_pb.ts';
import {
  ImageServicePullLayerProgress_Status,
  type ImageService,
  type ImageServiceImportRequest,
} from '../../gen/proto/machine/image_pb.ts';
import type { LifecycleService } from '../../gen/proto/machine/lifecycle_pb.ts';
import {
  Disk_DiskType,
  type BlockDeviceWipeDescriptor,
  type DiskSchema,
  type StorageService,
} from '../../gen/proto/storage/storage_pb.ts';
import type { DiskDefinition } from '../definition.ts';
import { diskType, presentDisks } from '../machine/disk-selector.ts';
import { partitionName, type Partition } from '../machine/disk-content.ts';
import {
  abandonInstaller,
  startInstaller,
  installerExitCode,
  logUnstartedInstaller,
} from '../machine/lifecycle-installer.ts';
import type { InstallerRequest, Machine } from '../machine/state.ts';
import { runOf, updateMachine, updateRun } from '../machine/turn.ts';
import { locationOf, volumeViews } from '../machine/volume-views.ts';
import { contentOf, mappedDevices } from '../machine/volumes.ts';
import { wipeDisk, wipePartition } from '../machine/wipe.ts';
import { singleNodeUnary, streaming, unary, type Call, type ServedNode } from './call.ts';
import { requireControlPlane } from './etcd-methods.ts';
import { healthMessages } from './health.ts';
import { cacheImageContent, pullImage, refuseInContainer } from './machine-actions.ts';
import { storedImages } from './machine-service.ts';
import { reportedSerial } from '../machine/disk-links.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { enforcesSelinux } from '../machine/resources/node.ts';

export function storageService(served: ServedNode): ServiceImpl<typeof StorageService> {
  const service = 'storage.StorageService';
  return {
    disks: unary(served, { service, method: 'Disks' }, (call) => {
      const { machine } = call.view();
      return { disks: presentDisks(machine).map((disk) => encodeDisk(disk, disk.name === machine.installation?.disk)) };
    }),
    blockDeviceWipe: unary(served, { service, method: 'BlockDeviceWipe' }, (call, request) => {
      for (const device of request.devices) wipeDevice(call, device);
      return {};
    }),
  };
}

const DISK_TYPES = {
  nvme: Disk_DiskType.NVME,
  sd: Disk_DiskType.SD,
  hdd: Disk_DiskType.HDD,
  ssd: Disk_DiskType.SSD,
} as const;

function encodeDisk(disk: DiskDefinition, isSystemDisk: boolean): MessageInitShape<typeof DiskSchema> {
  return {
    size: BigInt(disk.sizeBytes),
    model: disk.model ?? '',
    deviceName: `/dev/${disk.name}`,
    name: '',
    serial: reportedSerial(disk) ?? '',
    modalias: disk.modalias ?? '',
    uuid: disk.uuid ?? '',
    wwid: disk.wwid ?? '',
    type: DISK_TYPES[diskType(disk)],
    busPath: disk.busPath ?? '',
    systemDisk: isSystemDisk,
    subsystem: '/sys/class/block',
    readonly: disk.readonly === true,
  };
}

/** The checks and error texts follow internal/app/storaged/server.go (1.13.9). */
function wipeDevice(call: Call, request: BlockDeviceWipeDescriptor): void {
  const { machine } = call.view();
  const { device } = request;
  const target = blockDevice(machine, device);
  if (target === undefined) throw new ConnectError(`blockdevice "${device}" not found`, Code.NotFound);
  if (target.disk.readonly === true)
    throw new ConnectError(`blockdevice "${device}" is read-only`, Code.FailedPrecondition);
  if (target.disk.cdrom === true)
    throw new ConnectError(`blockdevice "${device}" is a CD-ROM`, Code.FailedPrecondition);

  const holder = mappedDevices(machine).find(({ disk }) => disk.name === device);
  if (holder !== undefined && !request.skipSecondaryCheck)
    throw new ConnectError(`blockdevice "${device}" is in use by disk "${holder.name}"`, Code.FailedPrecondition);

  // In maintenance mode, Talos knows only the STATE and META volumes (GetEphemeralVolumeTransformer).
  const known = volumeViews(machine).filter(
    ({ id }) => machine.run?.stage !== 'maintenance' || id === 'STATE' || id === 'META',
  );
  const user = known.find(
    (volume) =>
      locationOf(volume) === `/dev/${device}` ||
      (target.partition !== undefined && locationOf(volume) === `/dev/${target.disk.name}`) ||
      (target.partition === undefined && volume.disk === device),
  );
  if (user !== undefined && !request.skipVolumeCheck)
    throw new ConnectError(`blockdevice "${device}" is in use by volume "${user.id}"`, Code.FailedPrecondition);
  if (holder !== undefined || (user?.phase === 'ready' && user.target !== undefined))
    throw new ConnectError(`block device "${device}" is mounted or in use`, Code.FailedPrecondition);

  call.act((turn) => {
    if (target.partition === undefined) wipeDisk(turn, device);
    else wipePartition(turn, { disk: target.disk, partition: target.partition }, request.dropPartition);
  });
}

interface BlockDevice {
  readonly disk: DiskDefinition;
  readonly partition?: Partition;
}

function blockDevice(machine: Machine, name: string): BlockDevice | undefined {
  for (const disk of presentDisks(machine)) {
    if (disk.name === name) return { disk };
    const partition = contentOf(machine, disk.name).partitions.find(
      ({ index }) => partitionName(disk.name, index) === name,
    );
    if (partition !== undefined) return { disk, partition };
  }
  return undefined;
}

export function clusterService(served: ServedNode): ServiceImpl<typeof ClusterService> {
  return {
    healthCheck: streaming(
      served,
      { service: 'cluster.ClusterService', method: 'HealthCheck' },
      async function* check(call, request) {
        requireControlPlane(call, 'cluster health check');
        const seconds = Number(request.waitTimeout?.seconds ?? 1200n);
        yield* healthMessages(call, seconds * 1000, request.clusterInfo);
      },
    ),
  };
}

export function inspectService(served: ServedNode): ServiceImpl<typeof InspectService> {
  return {
    controllerRuntimeDependencies: unary(
      served,
      { service: 'inspect.InspectService', method: 'ControllerRuntimeDependencies' },
      () => ({ edges: [] }),
    ),
  };
}

interface LifecycleReply {
  readonly progress: {
    readonly response:
      | { readonly case: 'message'; readonly value: string }
      | { readonly case: 'exitCode'; readonly value: number };
  };
}

export function lifecycleService(served: ServedNode): ServiceImpl<typeof LifecycleService> {
  const service = 'machine.LifecycleService';
  return {
    install: streaming(
      served,
      { service, method: 'Install' },
      async function* install(call, request): AsyncGenerator<LifecycleReply> {
        refuseInContainer(call);
        refuseSecondInstaller(call);
        const { machine } = call.view();
        if (machine.installation !== undefined)
          throw new ConnectError('machine is already installed', Code.AlreadyExists);

        const name = (request.destination?.disk ?? '').replace('/dev/', '');
        if (!presentDisks(machine).some((disk) => disk.name === name))
          throw new ConnectError(`invalid disk path "${request.destination?.disk ?? ''}"`, Code.InvalidArgument);

        await cacheImageContent(call, request.source?.imageName);
        yield* runInstaller(call, { reference: request.source?.imageName ?? '', disk: name });
      },
    ),
    upgrade: streaming(
      served,
      { service, method: 'Upgrade' },
      async function* upgrade(call, request): AsyncGenerator<LifecycleReply> {
        refuseInContainer(call);
        refuseSecondInstaller(call);
        const { machine, run } = call.view();
        const image = request.source?.imageName ?? '';
        if (image === '') throw new ConnectError('installer image name is required', Code.InvalidArgument);

        refuseCriUnderSelinux(call, request.containerd);
        if (machine.installation === undefined)
          throw new ConnectError('machine is not installed', Code.FailedPrecondition);
        if (
          !machine.installation.images.includes(image) ||
          run.pulled?.includes(imageStoreKey(request.containerd, image)) !== true
        ) {
          const error = `upgrade failed: installer image "${image}" not found in containerd store: image "${image}": not found`;
          call.act((turn) => logUnstartedInstaller(turn, image, error));
          throw new ConnectError(error, Code.Internal);
        }

        yield* runInstaller(call, { reference: image });
      },
    ),
  };
}

function refuseCriUnderSelinux(call: Call, store: ContainerdInstance | undefined): void {
  const { run } = call.view();
  if (store?.driver === ContainerDriver.CRI && enforcesSelinux(run) && isAtLeastMinor(run.version.text, '1.15'))
    throw new ConnectError(
      'upgrade using the CRI containerd instance is not supported when SELinux is in enforcing mode',
      Code.FailedPrecondition,
    );
}

function refuseSecondInstaller(call: Call): void {
  if (call.view().run.installer !== undefined)
    throw new ConnectError('another installation/upgrade is already in progress', Code.FailedPrecondition);
}

/** Runs the installer; a node runs only one at a time. It continues if the caller disconnects, and only a reboot stops it. */
async function* runInstaller(call: Call, order: InstallerRequest): AsyncGenerator<LifecycleReply> {
  const error = call.act((turn) => startInstaller(turn, order));
  const exitCode = installerExitCode(call.view().machine, error);
  let isCallerGone = true;

  try {
    yield { progress: { response: { case: 'message', value: 'running Talos installer\n' } } };
    await sleep(call.simulation.clock, call.simulation.latencies.upgrade, call.signal);
    isCallerGone = false;
  } finally {
    if (isCallerGone && call.simulation.view(call.machine).run !== undefined)
      call.simulation.act(call.machine, abandonInstaller);
  }

  const last = error === undefined ? 'installation of the boot entry is done\n' : `Error: ${error}\n`;

  // Talos forwards raw pipe output, so a line can be split across messages.
  for (const value of [last.slice(0, 10), last.slice(10)]) yield { progress: { response: { case: 'message', value } } };
  yield { progress: { response: { case: 'exitCode', value: exitCode } } };
}

/** A node has three image stores. LifecycleService searches only the store named in the request. */
function imageStoreKey(store: ContainerdInstance | undefined, image: string): string {
  return `${store?.driver}/${store?.namespace} ${image}`;
}

export function imageService(served: ServedNode): ServiceImpl<typeof ImageService> {
  const service = 'machine.ImageService';
  return {
    list: streaming(served, { service, method: 'List' }, async function* list(call, request) {
      checkContainerdInstance(request.containerd);
      if (request.containerd?.driver === ContainerDriver.CONTAINERD) return;
      yield* storedImages(call);
    }),
    pull: streaming(served, { service, method: 'Pull' }, async function* pull(call, request) {
      checkContainerdInstance(request.containerd);
      const progress = {
        status: ImageServicePullLayerProgress_Status.DOWNLOAD_COMPLETE,
        elapsed: durationFromMs(1_000),
      };
      const name = await pullImage(call, request.imageRef);
      call.act((turn) => {
        const pulled = new Set(runOf(turn).pulled).add(imageStoreKey(request.containerd, name));
        updateRun(turn, { pulled: [...pulled] });
      });
      yield { response: { case: 'pullProgress' as const, value: { layerId: 'layer-0', progress } } };
      yield { response: { case: 'name' as const, value: name } };
    }),
    import: singleNodeUnary(served, { service, method: 'Import' }, importImage),
    remove: singleNodeUnary(served, { service, method: 'Remove' }, (call, request) => {
      const { installation } = call.view().machine;
      if (installation?.images.includes(request.imageRef) !== true)
        throw new ConnectError(`image ${request.imageRef} not found`, Code.NotFound);

      call.act((turn) =>
        updateMachine(turn, {
          installation: { ...installation, images: installation.images.filter((image) => image !== request.imageRef) },
        }),
      );

      return {};
    }),
    verify: singleNodeUnary(served, { service, method: 'Verify' }, () => ({
      verified: false,
      message: 'no matched rule',
    })),
  };
}

/** Import is not simulated: every archive is rejected. */
async function importImage(_call: Call, request: AsyncIterable<ImageServiceImportRequest>): Promise<never> {
  for await (const _ of request);
  throw new ConnectError('failed to import image: unrecognized image format', Code.Internal);
}

function checkContainerdInstance(instance: ContainerdInstance | undefined): void {
  if (instance === undefined || instance.namespace === ContainerdNamespace.NS_UNKNOWN)
    throw new ConnectError('invalid containerd namespace NS_UNKNOWN', Code.InvalidArgument);
  if (instance.driver === ContainerDriver.CONTAINERD && instance.namespace === ContainerdNamespace.NS_CRI) {
    throw new ConnectError('cannot use CRI namespace with containerd driver', Code.InvalidArgument);
  }
}
