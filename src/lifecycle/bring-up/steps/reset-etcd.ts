/** Wipes the volume that holds a control plane's etcd data, so that the node can start a new etcd cluster or join one. Keeps the config. */
import { onNode, type OpenNode } from '../../core/step/change-node.ts';
import { sendPower } from '../../core/step/node-power.ts';
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { defineStep, done, due, failed, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { Erasure, NodeStep, Texts } from '../../core/step/step.ts';
import { withRestoreMark } from '../../../observe/machine-config/run-marks.ts';
import { editBothConfigs } from '../../core/step/send-config.ts';

/** `endsEtcd` means that the plan discards the whole etcd cluster, so quorum need not be kept. `restores` is the backup that takes its place. */
type ResetEtcdStep = NodeStep<Erasure & { volumes: Texts; endsEtcd?: true; restores?: string }>;

export const resetEtcd = defineStep<ResetEtcdStep>({
  kind: 'reset-etcd',
  scope: 'node',
  reads: ['stage', 'etcd', 'bootId'],
  deadlineMs: 30 * 60_000,
  outcome: ({ args }) => ({
    does: ['erase its etcd data', 'reboot'],
    // `recover-etcd` names the outage of a restore.
    unavailable: args.endsEtcd ? false : undefined,
  }),
  traits: ({ args }) => ({
    destroys: args,
    erasesEphemeral: true,
    affectsTraffic: false,
    ...(args.endsEtcd && { sharesOutage: true, drains: false, emptiesEtcd: true }),
  }),
  describe: (step) => `wipe etcd on ${step.node}, and reboot it`,
  judge,
  action: {
    settleMs: 30_000,
    admit: whenIdle,
    run: onNode(
      async ({ args }, context, node) => {
        if (args.restores !== undefined) await markRestore(node, args.restores, context.signal);

        // The reset is not graceful: without quorum, nothing can be drained and no member can leave.
        const partitions = args.volumes.map((label) => ({ label, wipe: true }));
        return sendPower(node, context, { kind: 'reset', reset: { graceful: false, reboot: true, partitions } });
      },
      { goesAway: true },
    ),
  },
});

/** A node that takes no config, such as one with a full disk, is wiped all the same: this computer has its own note of the restore. */
async function markRestore(node: OpenNode, file: string, signal: AbortSignal): Promise<void> {
  try {
    await editBothConfigs(node, (config) => withRestoreMark(config, file));
  } catch {
    signal.throwIfAborted();
  }
}

function judge(step: ResetEtcdStep, observation: Observation, before?: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure')
    return pending(`${step.node} to answer again`, 'The console of the machine shows the progress.');

  const etcd = node.facts.etcd;
  if (etcd.kind === 'unread') return pending(`${step.node} to show that its etcd is empty (${etcd.why})`);
  if (etcd.value.kind === 'none') return done('no etcd data remains');
  if (!hasRebooted(node, before)) return due(`etcd on ${step.node} to be wiped`);

  const message = `${step.node} has rebooted and still has its etcd data`;
  return failed(message, 'A step of the reset failed. The machine console shows which step.');
}
