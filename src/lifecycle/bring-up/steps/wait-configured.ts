/**
 * Waits until the node has booted from disk with its config. The step detects the reboot after the install from the node's stage and system disk,
 * never from elapsed time.
 */
import {
  monotonicTime,
  nodeIn,
  valueOf,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import { pendingReturn, INSTALL_DEADLINE_MS } from '../whereabouts.ts';
import { defineStep, done, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { resolveDiskSelector } from '../../../images/disks/selector.ts';

/** `disk`, the device name at the time of the plan, is for the plan's readers. `diskMatch` finds that disk again after the reboot. */
export type WaitStep = NodeStep<{ installs: boolean; disk?: string; diskMatch?: string }>;

export const waitConfigured = defineStep<WaitStep>({
  kind: 'wait-configured',
  scope: 'node',
  reads: ['stage', 'systemDisk', 'disks', 'install'],
  deadlineMs: INSTALL_DEADLINE_MS,
  describe: ({ node, args }) =>
    `wait until ${node} ${args.installs === false ? 'runs' : 'is installed and boots'} its config`,
  outcome: ({ args }) => ({ finished: args.installs ? 'Talos installed' : undefined }),
  judge,
});

/** The Talos stages of a configured node with no reboot pending. */
const CONFIGURED_STAGES = new Set(['booting', 'running']);

function judge(step: WaitStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  const install = node === undefined ? undefined : valueOf(node.facts.install);

  // Talos reports an install failure a few seconds before it reboots into maintenance mode.
  if (install?.failure !== undefined && !isInstalled(node))
    return {
      kind: 'failed',
      code: 'failed',
      message: `${step.node} could not be installed: ${install.failure}`,
      hint: installFailureHint(install.failure),
    };

  if (node?.reached.kind === 'maintenance') {
    // The node was configured before this step, so only a failed install or a wipe explains maintenance mode.
    return {
      kind: 'failed',
      code: 'failed',
      message: `${step.node} returned to maintenance mode after it accepted its config`,
      hint: 'Most often no disk matches `install.disk`, or the disk cannot be written. Only its console shows the cause. Running the same command again sends the config again.',
    };
  }

  if (node?.reached.kind !== 'secure')
    return pendingReturn(step.node, node, monotonicTime(observation), step.args.installs !== false);

  const stage = valueOf(node.facts.stage);
  if (stage === undefined) return pending(`${step.node} to report its stage (${whyUnread(node.facts.stage)})`);

  const pull = install?.pull === undefined ? '' : ` (pulling the installer: ${install.pull})`;
  if (stage.stage === 'installing') return pending(`${step.node} to be installed${pull}`);
  if (!CONFIGURED_STAGES.has(stage.stage)) return pending(`${step.node} to finish ${stage.stage}`);

  const own = stage.unmet.find((condition) => condition.name === 'install');
  if (own !== undefined) return judgeUnattended(step, own.reason, pull);

  const reboot = stage.unmet.find((condition) => condition.name === 'reboot');
  if (reboot) return pending(`${step.node} to reboot from disk (${reboot.reason})`);

  return judgeDisk(step, node, stage.stage);
}

/** Talos may detect a disk late. It retries a failed install with backoff, so a pause this long means several failures. */
const PATIENCE_MS = { pending: 2 * 60_000, failed: 20_000 } as const;

/** Since Talos 1.14, a controller runs and retries the install. `reason` is its status: `pending: no disk matched the selector`, `failed: …`. */
function judgeUnattended(step: WaitStep, reason: string, pull: string): Judgement {
  const phase = (['pending', 'failed'] as const).find((word) => reason.startsWith(`${word}: `));
  if (phase === undefined)
    return pending(`${step.node} to install Talos and reboot from disk${pull === '' ? ` (${reason})` : pull}`);

  const trouble = reason.slice(phase.length + 2);
  return {
    kind: 'pending',
    waitingFor: `${step.node} to be installed (${trouble})`,
    hint: installFailureHint(trouble),
    patienceMs: PATIENCE_MS[phase],
  };
}

function isInstalled(node: NodeObservation | undefined): boolean {
  return node !== undefined && valueOf(node.facts.systemDisk) != null;
}

function installFailureHint(failure: string): string {
  if (/no disks? match|failed to get disk|no such file|no disk found/.test(failure))
    return 'Correct `install.disk`. `ichor discover --output json` lists the disks of a node in maintenance mode. Then run the same command again.';
  if (/pull|resolve|not found|manifest|denied|unauthorized/i.test(failure))
    return 'The node itself must reach the registry of its installer image, and the image must exist there. `ichor image urls` shows the image. Then run the same command again.';
  return 'Check the console of the machine for details. Running the same command again sends the config again.';
}

function judgeDisk(step: WaitStep, node: NodeObservation, stage: string): Judgement {
  if (step.args.installs !== true) return done(`${stage} with its config`);

  const disk = node.facts.systemDisk;
  if (disk.kind === 'unread') return pending(`${step.node} to report its system disk (${disk.why})`);
  if (disk.value === null)
    return pending(
      `${step.node} to be installed on a disk (it runs from memory)`,
      'Check `install.disk` against `ichor discover --output json`, which lists the disks of a node in maintenance mode.',
    );

  const { diskMatch } = step.args;
  const { disks } = node.facts;
  if (diskMatch === undefined) return done(`${stage} from ${disk.value.devPath}`);
  if (disks.kind === 'unread') return pending(`${step.node} to report its disks (${disks.why})`);

  const resolved = resolveDiskSelector(diskMatch, { disks: disks.value });
  const wanted = resolved.kind === 'one' ? resolved.disk.devPath : undefined;
  if (wanted !== undefined && wanted !== disk.value.devPath) {
    return {
      kind: 'failed',
      code: 'failed',
      message: `${step.node} is installed on ${disk.value.devPath}, but \`install.disk\` selects ${wanted}`,
      hint: 'Talos was already installed on this machine. Reset the machine, or set `install.disk` to the disk that Talos is on.',
    };
  }

  return done(`${stage} from ${disk.value.devPath}`);
}

function whyUnread(fact: { readonly kind: string; readonly why?: string }): string {
  return fact.why ?? 'unknown';
}
