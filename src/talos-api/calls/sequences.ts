/** Calls that reboot or stop the node: reboot, reset, shutdown, rollback, and the upgrade of Talos ≤1.12. */
import {
  RebootRequest_Mode,
  ResetRequest_WipeMode,
  UpgradeRequest_RebootMode,
} from '../../gen/proto/machine/machine_pb.ts';
import type { Caller } from '../caller.ts';
import { DEADLINES_MS } from '../deadlines.ts';
import type { CallOptions } from '../port.ts';
import type { NodeCalls, ResetRequest, StartedSequence, UpgradeRequest } from '../port-node.ts';
import { machineClient, type MachineClient } from './machine-client.ts';
import { callUnary } from './reply.ts';

export function sequenceCalls(
  caller: Caller,
): Pick<NodeCalls, 'reboot' | 'reset' | 'shutdown' | 'rollback' | 'upgrade'> {
  const machine = machineClient(caller);
  const modes = {
    default: RebootRequest_Mode.DEFAULT,
    powercycle: RebootRequest_Mode.POWERCYCLE,
    force: RebootRequest_Mode.FORCE,
  } as const;

  return {
    async reboot(request, options) {
      const mode = modes[request?.mode ?? 'default'];
      const reply = await callUnary(caller, {
        call: 'Reboot',
        deadlineMs: DEADLINES_MS.change,
        options,
        run: (wire) => machine.reboot({ mode }, wire),
      });

      return { actorId: reply.actorId };
    },
    async reset(request, options) {
      const wanted = resetRequest(request);
      const reply = await callUnary(caller, {
        call: 'Reset',
        deadlineMs: DEADLINES_MS.change,
        options,
        run: (wire) => machine.reset(wanted, wire),
      });

      return { actorId: reply.actorId };
    },
    async shutdown(request, options) {
      const force = request?.force ?? false;
      const reply = await callUnary(caller, {
        call: 'Shutdown',
        deadlineMs: DEADLINES_MS.change,
        options,
        run: (wire) => machine.shutdown({ force }, wire),
      });

      return { actorId: reply.actorId };
    },
    async rollback(options) {
      await callUnary(caller, {
        call: 'Rollback',
        deadlineMs: DEADLINES_MS.change,
        options,
        run: (wire) => machine.rollback({}, wire),
      });
    },
    upgrade: (request, options) => upgrade(caller, machine, request, options),
  };
}

function resetRequest(request: ResetRequest) {
  const modes = {
    all: ResetRequest_WipeMode.ALL,
    'system-disk': ResetRequest_WipeMode.SYSTEM_DISK,
    'user-disks': ResetRequest_WipeMode.USER_DISKS,
  } as const;
  return {
    graceful: request.graceful,
    reboot: request.reboot,
    systemPartitionsToWipe: request.partitions.map(({ label, wipe }) => ({ label, wipe })),
    userDisksToWipe: [...(request.userDisks ?? [])],
    mode: modes[request.mode ?? 'all'],
  };
}

async function upgrade(
  caller: Caller,
  machine: MachineClient,
  request: UpgradeRequest,
  options: CallOptions | undefined,
): Promise<StartedSequence> {
  const call = `Upgrade to ${request.image}`;
  const wanted = {
    image: request.image,
    // Do not set `preserve`. It is unnecessary since 1.8, and it skips the etcd checks since 1.12.9, 1.13.4 and 1.14.
    stage: request.stage ?? false,
    force: request.force ?? false,
    rebootMode:
      request.rebootMode === 'powercycle' ? UpgradeRequest_RebootMode.POWERCYCLE : UpgradeRequest_RebootMode.DEFAULT,
  };
  const reply = await callUnary(caller, {
    call,
    deadlineMs: DEADLINES_MS.image,
    options,
    run: (wire) => machine.upgrade(wanted, wire),
  });

  return { actorId: reply.actorId };
}
