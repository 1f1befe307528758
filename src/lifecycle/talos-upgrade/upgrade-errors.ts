/** Translates Talos' refusals of MachineService.Upgrade. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { ActionOutcome } from '../core/step/step-context.ts';

export function outcomeForUpgradeError(reason: unknown, node: string, installer: string): ActionOutcome {
  if (!isTalosError(reason)) throw reason;

  const text = reason.message;
  if (isTalosError(reason, 'in-progress', 'not-available-yet')) throw reason;

  // Retry while another control plane holds the upgrade lock to check the etcd members.
  if (/upgrade (mutex|lock)|is locked|locked by another/i.test(text))
    return { kind: 'retry', why: `${node} to get etcd's upgrade lock (${text})` };
  if (/etcd member count|validating etcd|quorum/i.test(text)) {
    throw new IchorError('refused', `${node} refuses to upgrade: ${text}`, {
      cause: reason,
      hint: 'Talos checks every etcd member before it upgrades a control plane. `ichor status` shows the members.',
    });
  }

  if (isTalosError(reason, 'unimplemented')) {
    throw new IchorError('unsupported', `${node} does not support this call: ${text}`, {
      cause: reason,
      hint: `Upgrade with \`talosctl --context CLUSTER -n ADDRESS upgrade --image ${shellWord(installer)}\`, one node at a time.`,
    });
  }

  throw reason;
}
