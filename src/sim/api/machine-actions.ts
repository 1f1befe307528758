/** The methods of MachineService that change the node. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import {
  ApplyConfigurationRequest_Mode,
  RebootRequest_Mode,
  UpgradeRequest_RebootMode,
  ResetRequest_WipeMode,
  type ApplyConfigurationRequest,
  type ApplyConfigurationSchema,
  type BootstrapRequest,
  type MetaDeleteRequest,
  type MetaWriteRequest,
  type RebootRequest,
  type ResetRequest,
  type ShutdownRequest,
  type UpgradeRequest,
} from '../../gen/proto/machine/machine_pb.ts';
import { sleep } from '../../base/system.ts';
import { hasQuorum } from '../cluster/etcd.ts';
import { applyConfiguration, type ApplyMode } from '../machine/apply.ts';
import { readConfig } from '../machine/config.ts';
import { presentDisks } from '../machine/disk-selector.ts';
import { bootstrap } from '../machine/etcd.ts';
import { imageOf, pullError } from '../machine/install.ts';
import { pullProblem } from '../machine/pull-problem.ts';
import { storePulledImage } from '../machine/reconcile.ts';
import { startSequence } from '../machine/sequences.ts';
import { recordStart } from '../machine/follow-config.ts';
import { setHealth, setService } from '../machine/services.ts';
import { volumeViews } from '../machine/volume-views.ts';
import { logLine, machineOf, runOf, startJob, updateMachine, updateRun } from '../machine/turn.ts';
import { hasEtcdControllers, listsPullErrors, preserveSkipsEtcdChecks } from '../versions.ts';
import { refusalToError, hang, type Call } from './call.ts';
import { requestBootstrap } from '../machine/etcd-controllers.ts';

const MODES: ReadonlyMap<ApplyConfigurationRequest_Mode, ApplyMode> = new Map([
  [ApplyConfigurationRequest_Mode.REBOOT, 'reboot'],
  [ApplyConfigurationRequest_Mode.AUTO, 'auto'],
  [ApplyConfigurationRequest_Mode.NO_REBOOT, 'no-reboot'],
  [ApplyConfigurationRequest_Mode.STAGED, 'staged'],
  [ApplyConfigurationRequest_Mode.TRY, 'try'],
]);

export async function apply(
  call: Call,
  request: ApplyConfigurationRequest,
): Promise<MessageInitShape<typeof ApplyConfigurationSchema>> {
  if (!request.dryRun && call.view().run.api.kind === 'maintenance')
    await cacheImageContent(call, installerOf(Buffer.from(request.data).toString('utf8')));
  const timeout = request.tryModeTimeout;
  const openStreams = call.served.streams.of(call.machine);
  const reply = call.act((turn) => {
    turn.openStreams = openStreams;
    return applyConfiguration(
      turn,
      {
        text: Buffer.from(request.data).toString('utf8'),
        mode: MODES.get(request.mode) ?? request.mode,
        isDryRun: request.dryRun,
        tryTimeoutMs: timeout && Number(timeout.seconds) * 1000 + timeout.nanos / 1e6,
      },
      call.simulation.validator,
    );
  });
  if (reply.kind === 'refused') throw refusalToError(reply);

  return { mode: encodeMode(reply.mode, request.mode), modeDetails: reply.details, warnings: [...reply.warnings] };
}

/** The installer image in a config. Undefined if the text cannot be parsed. */
function installerOf(text: string): string | undefined {
  try {
    return readConfig(text).install?.image;
  } catch {
    return undefined;
  }
}

/** Encodes the apply mode for the reply. An unknown mode is echoed back unchanged. */
function encodeMode(mode: ApplyMode, asked: ApplyConfigurationRequest_Mode): ApplyConfigurationRequest_Mode {
  if (typeof mode === 'number') return asked;
  for (const [encoded, name] of MODES) if (name === mode) return encoded;
  return ApplyConfigurationRequest_Mode.REBOOT;
}

export function bootstrapNode(call: Call, request: BootstrapRequest): Record<string, never> {
  const wanted = { recoverEtcd: request.recoverEtcd, skipsHashCheck: request.recoverSkipHashCheck };
  const handle = hasEtcdControllers(call.view().run.version) ? requestBootstrap : bootstrap;
  const result = call.act((turn) => handle(turn, wanted));
  if (result.kind === 'refused') throw refusalToError(result);

  return {};
}

export function reboot(call: Call, request: RebootRequest): { actorId: string } {
  refuseInContainer(call);
  return {
    actorId: call.act((turn) =>
      startSequence(turn, 'reboot', { powerCycle: request.mode === RebootRequest_Mode.POWERCYCLE }),
    ),
  };
}

export function shutdown(call: Call, request: ShutdownRequest): { actorId: string } {
  refuseInContainer(call);
  const options = { takesOver: true, force: request.force };
  return { actorId: call.act((turn) => startSequence(turn, 'shutdown', options)) };
}

export function reset(call: Call, request: ResetRequest): { actorId: string } {
  const view = call.view();
  const labels = request.systemPartitionsToWipe
    .filter((partition) => partition.wipe)
    .map((partition) => partition.label);
  const volumes = volumeViews(view.machine);
  if (request.mode === ResetRequest_WipeMode.SYSTEM_DISK && request.userDisksToWipe.length > 0) {
    throw new ConnectError(
      "reset failed: invalid input, wipe mode SYSTEM_DISK doesn't support UserDisksToWipe parameter",
      Code.Unknown,
    );
  }

  if (request.mode === ResetRequest_WipeMode.USER_DISKS && request.systemPartitionsToWipe.length > 0) {
    throw new ConnectError(
      "reset failed: invalid input, wipe mode USER_DISKS doesn't support SystemPartitionsToWipe parameter",
      Code.Unknown,
    );
  }

  for (const disk of request.userDisksToWipe) {
    const found = presentDisks(view.machine).find((candidate) => `/dev/${candidate.name}` === disk);
    if (found === undefined)
      throw new ConnectError(`reset user disk failed: device ${disk} wasn't found`, Code.Unknown);
    if (found.readonly === true)
      throw new ConnectError(`reset user disk failed: device ${disk} is readonly`, Code.Unknown);
    if (view.machine.installation?.disk === found.name)
      throw new ConnectError(`reset user disk failed: device ${disk} is the system disk`, Code.Unknown);
  }

  for (const { label } of request.systemPartitionsToWipe) {
    const volume = volumes.find(({ id }) => id === label);
    if (volume === undefined)
      throw new ConnectError(
        `failed to get volume status with label "${label}": resource VolumeStatuses.block.talos.dev(runtime/${label}@undefined) doesn't exist`,
        Code.Unknown,
      );

    if (volume.disk === undefined)
      throw new ConnectError(`failed to reset: volume "${label}" is not located`, Code.Unknown);
  }

  const wholeDisk = request.systemPartitionsToWipe.length === 0 && request.mode !== ResetRequest_WipeMode.USER_DISKS;
  return {
    actorId: call.act((turn) =>
      startSequence(turn, 'reset', {
        reset: {
          wholeDisk,
          labels,
          reboot: request.reboot,
          graceful: request.graceful,
          userDisks: request.userDisksToWipe.map((disk) => disk.replace(/^\/dev\//, '')),
        },
      }),
    ),
  };
}

export function rollback(call: Call): Record<string, never> {
  refuseInContainer(call);
  const { installation } = call.view().machine;
  if (installation?.previous === undefined)
    throw new ConnectError('failed to revert bootloader: cannot rollback to "", label does not exist', Code.Unknown);

  const { previous, current } = installation;
  call.act((turn) => {
    updateMachine(turn, { installation: { ...installation, current: previous, previous: current } });
    logLine(turn, 'rollback via API received');
    startSequence(turn, 'reboot', { takesOver: true });
  });

  return {};
}

/** The legacy upgrade: pulls the image, checks etcd, and reboots. Its etcd lock is released before the call returns. */
export async function upgrade(call: Call, request: UpgradeRequest): Promise<{ ack: string; actorId: string }> {
  refuseInContainer(call);
  call.act((turn) => logLine(turn, `validating "${request.image}"`));

  // Always pull, since this call uses the in-memory image store and ignores the node's other stores.
  await pullImage(call, request.image, (why) => invalidInstallerError(request.image, why));
  const { run } = call.view();
  const skipsEtcdChecks = request.force || (request.preserve && preserveSkipsEtcdChecks(run.version));
  if (run.config?.facts.role === 'controlplane' && !skipsEtcdChecks) await checkEtcdMembers(call);
  const image = imageOf(request.image, run.image, call.view().world.images);
  const actorId = call.act((turn) =>
    startSequence(turn, 'upgrade', {
      upgrade: { image, reference: request.image, stage: request.stage },
      powerCycle: request.rebootMode === UpgradeRequest_RebootMode.POWERCYCLE,
    }),
  );

  return { ack: 'Upgrade request received', actorId };
}

function invalidInstallerError(image: string, why: string): ConnectError {
  return new ConnectError(`error validating installer image "${image}": ${why}`, Code.Unknown);
}

/** How long Talos waits for one member to answer. */
const MEMBER_TIMEOUT_MS = 15_000;

async function checkEtcdMembers(call: Call): Promise<void> {
  const refusal = (why: string): ConnectError =>
    new ConnectError(`error validating etcd for upgrade: ${why}`, Code.Unknown);
  const etcd = call.view().cluster?.etcd;
  if (etcd === undefined || !hasQuorum(etcd)) return hang(call.signal);

  const { members } = etcd;
  if (members.length === 2)
    throw refusal('etcd member count(2) is insufficient to maintain quorum if upgrade commences');

  for (const { id, name, isUp } of members) {
    if (name === '')
      throw refusal(`etcd member ${id} is not started, all members must be running to perform an upgrade`);
    if (isUp) continue;

    await sleep(call.simulation.clock, MEMBER_TIMEOUT_MS, call.signal);
    throw refusal(
      `etcd member ${id} is not healthy; all members must be healthy to perform an upgrade: context deadline exceeded`,
    );
  }
}

/** Looks up an image's content on its first pull, and caches it. */
export async function cacheImageContent(call: Call, reference: string | undefined): Promise<void> {
  if (reference === undefined || call.simulation.world().images[reference] !== undefined) return;

  const contentByName = await call.simulation.imageSource(reference);
  const pulled = call.simulation.pull(reference);
  const content = pulled.kind === 'there' ? (pulled.content ?? contentByName) : undefined;
  if (content === undefined) return;

  call.act((turn) => {
    turn.world = { ...turn.world, images: { ...turn.world.images, [reference]: content } };
  });
}

export function startService(call: Call, id: string): { resp: string } {
  const service = requireService(call, id);
  if (STOPPED_STATES.includes(service.state)) {
    if (!isControllable(id, true))
      throw new ConnectError(`service "${id}" doesn't support start operation via API`, Code.Unknown);
    restart(call, id);
  }

  return { resp: `Service "${id}" started` };
}

export function stopService(call: Call, id: string): { resp: string } {
  const service = requireService(call, id);
  if (service.state === 'Running') {
    if (!isControllable(id, false))
      throw new ConnectError(`service "${id}" doesn't support stop operation via API`, Code.Unknown);
    call.act((turn) => setService(turn, id, 'Finished', 'Service finished successfully'));
  }

  return { resp: `Service "${id}" stopped` };
}

export function restartService(call: Call, id: string): { resp: string } {
  requireService(call, id);
  if (!isControllable(id, true))
    throw new ConnectError(`service "${id}" doesn't support restart operation via API`, Code.Unknown);
  restart(call, id);
  return { resp: `Service "${id}" restarted` };
}

function restart(call: Call, id: string): void {
  call.act((turn) => {
    setService(turn, id, 'Stopping', `Sending SIGTERM to task ${id}`);
    setService(turn, id, 'Running', `Started task ${id} (PID 2077) for container ${id}`);

    if (id === 'kubelet') {
      updateRun(turn, { kubelet: 'running', hasRegistered: false });
      recordStart(turn, 'kubelet');
      startJob(turn, 'kubelet', turn.latencies.kubelet);
    } else {
      setHealth(turn, id, { healthy: true });
    }
  });
}

function requireService(call: Call, id: string): { readonly state: string } {
  const service = call.view().run.services[id];
  if (service === undefined) throw new ConnectError(`service "${id}" not defined`, Code.Unknown);
  return service;
}

/** Service states that count as stopped. All others count as running, including etcd waiting for bootstrap. */
const STOPPED_STATES = ['Initialized', 'Finished', 'Failed', 'Skipped'];

function isControllable(id: string, includesKubelet: boolean): boolean {
  return id.startsWith('ext-') || (includesKubelet && id === 'kubelet');
}

export function writeMeta(call: Call, request: MetaWriteRequest): Record<string, never> {
  refuseInContainer(call);
  if (request.key > 255) throw new ConnectError('key must be a uint8', Code.InvalidArgument);

  call.act((turn) =>
    updateMachine(turn, {
      meta: { ...machineOf(turn).meta, [metaId(request.key)]: Buffer.from(request.value).toString('utf8') },
    }),
  );

  return {};
}

export function deleteMeta(call: Call, request: MetaDeleteRequest): Record<string, never> {
  refuseInContainer(call);
  if (request.key > 255) throw new ConnectError('key must be a uint8', Code.InvalidArgument);
  const { [metaId(request.key)]: found, ...rest } = call.view().machine.meta;
  if (found === undefined) throw new ConnectError('meta key not found', Code.NotFound);
  call.act((turn) => updateMachine(turn, { meta: rest }));
  return {};
}

function metaId(key: number): string {
  return `0x${key.toString(16).padStart(2, '0')}`;
}

/** Pulls an image with the configured latency. Any valid reference that does not point to an Image Factory is assumed to exist. */
export async function pullImage(
  call: Call,
  reference: string,
  refusal: (why: string) => ConnectError = (why) => new ConnectError(`error pulling image: ${why}`, Code.NotFound),
): Promise<string> {
  if (!/^[a-z0-9][a-zA-Z0-9._/:@-]*$/.test(reference))
    throw new ConnectError(`failed to parse image reference "${reference}": invalid reference format`, Code.Unknown);

  const cri = call.view().run.services['cri'];
  if (cri?.state !== 'Running' || cri.healthy !== true) return hang(call.signal);

  await sleep(call.simulation.clock, call.simulation.latencies.imagePull, call.signal);
  const problem = pullProblem(reference, call.view().machine.missingImages, []);
  if (problem !== undefined) throw refusal(problem);

  await cacheImageContent(call, reference);
  const pulled = call.simulation.pull(reference);
  if (pulled.kind === 'missing') {
    const why = pullError(reference, pulled.why);
    throw refusal(listsPullErrors(call.view().run.version) ? `1 error(s) occurred:\n\t${why}` : why);
  }

  call.act((turn) => {
    storePulledImage(turn, reference);
    runOf(turn);
  });

  return reference;
}

export function refuseInContainer(call: Call): void {
  if (call.view().machine.definition.platform === 'container')
    throw new ConnectError('method is not supported in container mode', Code.FailedPrecondition);
}
