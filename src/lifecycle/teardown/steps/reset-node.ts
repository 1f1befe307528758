/**
 * Wipes a node's disks or volumes on request. Done when the node is in maintenance mode or off, or has recovered if it kept its config. The
 * step follows Talos' events, the only record of why a reset failed. The wipe itself runs after the API stops, so a failure there emits no
 * event; the node just reboots, even if it should have powered off.
 */
import { IchorError } from '../../../base/errors.ts';
import {
  monotonicTime,
  nodeIn,
  valueOf,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import type { ResetRequest } from '../../../talos-api/port-node.ts';
import { readBootId } from '../../../talos-api/resources/machine.ts';
import { changeNode, type OpenNode } from '../../core/step/change-node.ts';
import { sendPower } from '../../core/step/node-power.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { Erasure, NodeStep, Texts } from '../../core/step/step.ts';
import { admitInSameBoot, judgeBoot, judgeSilence, type BootArguments } from '../../power/index.ts';
import { isOff } from '../../vms/index.ts';

export type ResetStep = NodeStep<
  BootArguments &
    Erasure & {
      end: ResetEnd;
      graceful: boolean;
      leavesEtcd: boolean;
      /** The only member of etcd keeps its data. Talos must not reset it gracefully, which would try to leave etcd. */
      staysInEtcd?: true;
      /** The node has the only copy of etcd. */
      endsEtcd?: true;
      /** The machine must answer after the wipe, even without a system disk. */
      mustAnswer?: true;
      /** The reset is part of a cluster teardown. */
      givesUpQuorum?: true;
      /** `volumes`, `disks` and `systemDisk` are the targets in the Talos request. */
      volumes: Texts;
      disks: Texts;
      systemDisk: boolean;
      /** Everything that is erased as a result. `partitions` holds UUIDs. */
      lostVolumes: Texts;
      lostDisks: Texts;
      partitions: Texts;
      /** Display names of the wiped volumes and disks. */
      wipes: Texts;
      silenceMs: number;
    }
>;

/** The state of the node afterwards: it keeps its config and comes back, waits in maintenance, or is switched off. */
export type ResetEnd = 'back' | 'maintenance' | 'off';

export const resetNode = defineStep<ResetStep>({
  kind: 'reset-node',
  scope: 'node-and-control-planes',
  reads: ['stage', 'bootId', 'talos', 'etcd', 'kubernetesNode', 'virtualMachine', 'volumes'],
  readsKubernetes: true,
  // Allows up to 5 minutes each for the drain and for leaving etcd, and ten for server firmware.
  deadlineMs: 60 * 60_000,
  traits: ({ args }) => ({
    resetsNode: true,
    affectsTraffic: false,
    destroys: args,
    wipes: { volumes: args.volumes, disks: args.lostDisks },
    drains: args.graceful,
    leavesCluster: args.end !== 'back',
    leavesEtcd: args.leavesEtcd,
  }),
  outcome: ({ args }) => ({
    goal: 'wipe NODES',
    does: [
      ...(args.graceful ? ['drain'] : []),
      ...(args.leavesEtcd ? ['leave etcd'] : []),
      `wipe ${args.wipes.join(' and ')}`,
      ENDS[args.end],
    ],
  }),
  describe: (step) => `wipe ${step.args.wipes.join(', ')} of ${step.node}, and ${ENDS[step.args.end]}`,
  judge,
  action: {
    settleMs: 60_000,
    // A reset can interrupt only a boot. During any other sequence, Talos would accept it and do nothing.
    admit: admitInSameBoot,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node), { goesAway: true }),
  },
});

const ENDS = {
  back: 'reboot',
  maintenance: 'reboot into maintenance mode',
  off: 'power off',
} as const satisfies Record<ResetEnd, string>;

async function run(step: ResetStep, context: StepContext, node: OpenNode): Promise<ActionOutcome> {
  const clearing = step.args.graceful ? await context.clearNode() : undefined;
  if (clearing?.kind === 'retry') return clearing;

  // Check that the node has not rebooted during the drain: the request uses device names, which a reboot can change.
  if (
    step.args.disks.length > 0 &&
    (await readBootId(node.session, { ...node.options, isSecure: true })) !== step.args.bootId
  )
    throw new IchorError(
      'refused',
      `${node.name} has rebooted since the plan, so ${step.args.disks.join(', ')} may now refer to a different disk`,
      {
        hint: 'Nothing was wiped. Run this again, and specify the disk by its link under /dev/disk/by-id.',
      },
    );

  return sendPower(node, context, { kind: 'reset', reset: requestOf(step) });
}

/** Talos treats an empty partition list as the whole system disk, unless the mode is `user-disks`. */
export function requestOf(step: Pick<ResetStep, 'args'>): ResetRequest {
  const partitions = step.args.volumes.map((label) => ({ label, wipe: true }));
  const userDisks = step.args.disks;
  const isSystemDisk = step.args.systemDisk;
  const mode = partitions.length === 0 && !isSystemDisk ? 'user-disks' : userDisks.length === 0 ? 'system-disk' : 'all';

  return {
    graceful: step.args.graceful && step.args.staysInEtcd !== true,
    reboot: step.args.end !== 'off',
    partitions,
    userDisks,
    mode,
  };
}

/** A wiped, powered-off machine looks the same as one that lost its network, so silence counts only if the call was accepted. */
function judge(step: ResetStep, observation: Observation, before?: Observation, accepted = 0): Judgement {
  const judgement = judgeEnd(step, observation, before);
  const isSilent = nodeIn(observation, step.node)?.reached.kind === 'unreachable';
  if (judgement.kind === 'done' && step.args.end === 'back')
    return whyNotWiped(step, observation, accepted) ?? judgement;
  if (judgement.kind === 'done' && !isSilent) return keptPartitions(step, observation) ?? judgement;
  if (judgement.kind !== 'done' || accepted > 0) return judgement;

  return {
    kind: 'failed',
    code: 'unreachable',
    message: `Ichor cannot tell whether ${step.node} was wiped. The node did not answer the request, and has been unreachable since`,
    hint: "The machine may still have its data and the cluster's keys. Switch it on or look at its console, then run this again.",
  };
}

/** Returns a failure if any partition that the reset should have deleted still exists. */
function keptPartitions(step: ResetStep, observation: Observation): Judgement | undefined {
  const partitions = step.args.partitions;
  const facts = nodeIn(observation, step.node)?.facts;
  const volumes = (facts && valueOf(facts.volumes)) ?? [];
  const kept = volumes.filter(({ partition = '' }) => partitions.includes(partition)).map(({ id }) => id);
  if (kept.length === 0) return undefined;

  return {
    kind: 'failed',
    code: 'failed',
    message: `${step.node} has rebooted and still has ${kept.join(', ')} as before, so it was not wiped`,
    hint: 'The request was lost, or a step of the reset failed. The console shows which. Run this again.',
  };
}

/** A deleted partition proves the wipe. A reboot does not, since someone else may have restarted the node. */
function whyNotWiped(step: ResetStep, observation: Observation, accepted: number): Judgement | undefined {
  const partitions = step.args.partitions;
  if (partitions.length > 0)
    return nodeIn(observation, step.node)?.facts.volumes.kind === 'read'
      ? keptPartitions(step, observation)
      : pending(`${step.node} to report its volumes`);

  if (accepted > 0 || step.args.endsEtcd === true) return undefined;

  return {
    kind: 'failed',
    code: 'unreachable',
    message: `Ichor cannot tell whether ${step.node} was wiped. The node did not answer the request, and has rebooted since`,
    hint: 'The data may still be on the node. Run this again to be sure.',
  };
}

function judgeEnd(step: ResetStep, observation: Observation, before?: Observation): Judgement {
  const end = step.args.end;
  if (end === 'back')
    return step.args.endsEtcd === true ? judgeOnlyMember(step, observation) : judgeBoot(step, observation);
  if (end === 'off') return judgeOff(step, observation, before);

  const node = nodeIn(observation, step.node);
  if (node?.reached.kind === 'maintenance') return done(`wiped, now in maintenance mode at ${node.reached.address}`);
  if (node?.reached.kind === 'secure') return judgeSecure(step, node);
  if (staysSilent(step, observation) && before !== undefined && step.args.systemDisk && step.args.mustAnswer !== true)
    return done('wiped (it can now boot only from the network or a USB drive)');

  return pending(
    `${step.node} to come up in maintenance mode`,
    [
      ...(step.args.systemDisk
        ? [
            'Its disk is empty, so it must boot from a USB drive or the network. If `ichor serve netboot` runs on another computer, restart it with --standalone, and then restart the machine. A node with `power.netboot` needs the server on this computer.',
          ]
        : []),
      'In maintenance mode the machine may have another address. `ichor discover` lists the machines on the network.',
    ].join(' '),
  );
}

/** Only a hypervisor can confirm that a machine is off and not rebooting. Other machines must stay silent for the length of a reboot. */
function judgeOff(step: ResetStep, observation: Observation, before?: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  const id = node && valueOf(node.facts.bootId);
  if (node?.reached.kind === 'maintenance' || (id !== undefined && id !== step.args.bootId))
    return {
      kind: 'failed',
      code: 'failed',
      message: `${step.node} has rebooted instead of switching off, which Talos does when a wipe fails`,
      hint: "The machine may still have its data and the cluster's keys. Its console says what failed. Run this again, or wipe the disks by hand.",
    };

  const judgement = judgeSilence(step, observation, before);
  if (judgement.kind !== 'done' || (node !== undefined && isOff(node)) || staysSilent(step, observation))
    return judgement;

  return pending(`${step.node} to stay powered off (it would reboot if the wipe had failed)`);
}

function staysSilent(step: ResetStep, observation: Observation): boolean {
  const reached = nodeIn(observation, step.node)?.reached;
  const last = reached?.kind === 'unreachable' ? reached.away?.at(-1) : undefined;
  return last !== undefined && !last.isUp && monotonicTime(observation) - last.since >= step.args.silenceMs;
}

/** Judges the reset of the only etcd member, which has no cluster to rejoin and waits for a bootstrap. */
function judgeOnlyMember(step: ResetStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return judgeBoot(step, observation);
  const id = valueOf(node.facts.bootId);
  const etcd = valueOf(node.facts.etcd);
  if (id === undefined || id === step.args.bootId || etcd === undefined) return due(`${step.node} to be wiped`);
  return etcd.kind === 'none' ? done('rebooted without etcd data') : judgeSecure(step, node);
}

function judgeSecure(step: ResetStep, node: NodeObservation): Judgement {
  const id = valueOf(node.facts.bootId);
  if (id === undefined || id === step.args.bootId) return due(`${step.node} to be wiped`);

  return {
    kind: 'failed',
    code: 'failed',
    message: `${step.node} has rebooted and still runs its config, so it was not wiped`,
    hint: 'When a step of a reset fails, Talos reboots the node as it was. Its console shows why.',
  };
}
