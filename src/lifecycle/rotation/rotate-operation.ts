/** Replaces secrets of the running cluster. Why no node is ever locked out: docs/design/20-a-rotation-reads-its-phase.md. */
import { IchorError } from '../../base/errors.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { hasVolumeBackup, volumePasswordOf } from '../../spec/volume-backup.ts';
import { SECRET_TITLES, type SecretChange, type SecretName } from '../../talos/secrets-bundle.ts';
import { endpointGapFindings } from '../core/plan/endpoint-gaps.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import type { Ending, Operation, Run } from '../core/runner/operation.ts';
import { requestConsent, draftOf, type Draft } from '../core/step/draft.ts';
import { rotationOf, type Rotation } from '../core/step/rotation-tools.ts';
import { interruptionsOf, isUnsent, nodesOfRotation, obstacleOf, planStrayCas } from './rotation-limits.ts';
import { planRotation } from './rotation-steps.ts';
import { restartWorkloads } from './steps/rotation-objects.ts';
import { finishSecrets } from './steps/rotation-tasks.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export interface RotateOptions {
  readonly secret: SecretName | 'all';
  /** With `secrets-key`, removes the retired keys that no backup needs instead of creating a new key. */
  readonly dropsOld?: boolean;
}

const NOT_ROTATED = 'not-rotated';

export function rotate({ secret, dropsOld = false }: RotateOptions): Operation<Rotation> {
  const what = secret === 'all' ? 'all secrets' : `the ${SECRET_TITLES[secret]}`;
  return {
    command: `ichor rotate ${secret}`,
    goal: dropsOld ? 'drop the old Secrets keys' : `rotate ${what}`,
    rotates: { secret, dropsOld },
    sends: 'none',
    // The Kubernetes API is down in the middle of an etcd CA rotation.
    withoutLease: 'runs',
    idle: 'the bundle has no old Secrets key',
    stoppedHint:
      'No node is locked out. Keep the bundle, and run the same command again to finish. If only the final backup or test was left, run `ichor backup` or `ichor doctor --probe` instead.',
    read: async ({ tools }) => rotationOf(tools),
    plan(input, rotation) {
      const draft = draftOf(input);
      if (rotation.changes.length === 0) return planOf(draft);

      const nodes = nodesOfRotation(draft, rotation.isResumed);
      const changes = rotation.changes.filter((change) => {
        const obstacle = obstacleOf(change, nodes, rotation);
        if (obstacle === undefined) return true;
        if (secret !== 'all' || (rotation.isResumed && !isUnsent(change, nodes)))
          throw new IchorError('refused', obstacle.message, { hint: `${NOTHING_CHANGED} ${obstacle.hint}` });

        const message = `the ${SECRET_TITLES[change.name]} is not rotated: ${obstacle.message}`;
        draft.findings.push({ severity: 'warning', rule: NOT_ROTATED, message, hint: obstacle.hint });
        return false;
      });

      for (const name of rotation.skipped) {
        const message = `the ${SECRET_TITLES[name]} is not rotated: the run that began this rotation left it out`;
        draft.findings.push({
          severity: 'warning',
          rule: NOT_ROTATED,
          message,
          hint: `\`ichor rotate ${name}\` says why.`,
        });
      }

      planStrayCas(draft, changes, !rotation.isResumed && !dropsOld);
      for (const loss of interruptionsOf(changes, nodes))
        requestConsent(draft, { action: 'interrupt', subject: secret, loss, need: 'required' });
      addBundleWarningsAndConsents(draft, rotation, dropsOld ? changes : []);
      const isStored = dropsOld || (rotation.isResumed && changes.length === rotation.changes.length);
      planRotation({ draft, nodes, last: [] }, changes, isStored);
      draft.findings.push(...endpointGapFindings(draft, restartWorkloads.among(draft.steps).length === 0));

      return planOf(draft);
    },
    note: (_, { file, isResumed }) =>
      isResumed
        ? `An earlier run began this rotation; ${file} has the old and the new secrets.`
        : `${file} will be re-encrypted for the same keys. If one of those keys has leaked, first run \`ichor secrets rotate ${file} --age NEW-KEY\`, and remove the leaked key from \`backup.recipients\`.`,
    end: (run) => endingOf(run, secret === 'all'),
  };
}

function addBundleWarningsAndConsents(
  draft: Draft,
  { file, copy, isSimulated }: Rotation,
  dropped: readonly SecretChange[],
): void {
  if (copy === undefined && dropped.length === 0)
    draft.findings.push({
      ...byRule('no-bundle-copy'),
      message: `${file} will be the only copy of the new secrets, because no age recipient is set for a second, encrypted copy`,
      hint: `Run \`ichor secrets encrypt ${file}\` first, or set \`backup.recipients\`.`,
    });

  if (isSimulated)
    requestConsent(draft, {
      action: 'overwrite',
      subject: 'secrets',
      loss: `the machines are simulated, but the real ${file} will be overwritten`,
      hint: 'If a real cluster uses this bundle, you would lose access to that cluster.',
      need: 'required',
    });

  for (const { id } of dropped)
    requestConsent(draft, {
      action: 'forget',
      subject: id,
      loss: `the Secrets key ${id} is deleted: the Secrets in any older snapshot that \`ichor backup list\` does not show become unreadable`,
      need: 'required',
    });
}

function endingOf({ input, plan, facts: { changes, file, copy } }: Run<Rotation>, isAll: boolean): Ending {
  const ids = finishSecrets.among(plan.steps).flatMap(({ args }) => args.secrets);
  const titles = changes
    .filter(({ id }) => ids.includes(id))
    .map(({ id, name }) => (id === name ? SECRET_TITLES[name] : id));
  const isDrop = changes.some(({ id, name }) => id !== name);

  // With `all`, always suggest both commands: an interrupted run may have rotated these CAs without printing the commands.
  const configs = [
    ...(isAll || ids.includes('talos-ca') ? ['ichor talosconfig --replace'] : []),
    ...(isAll || ids.includes('kubernetes-ca') ? ['ichor kubeconfig --replace'] : []),
  ];
  const safeguard = `Commit ${file}. Older copies, including those in earlier backups, are now out of date.`;
  const hints = [
    ...plan.findings
      .filter(({ rule }) => rule === NOT_ROTATED)
      .map(({ message, hint }) => `Note: ${message}. ${hint ?? ''}`),
    safeguard,
    ...(copy === undefined ? [] : [`An encrypted copy was saved to ${copy}.`]),
    ...(ids.includes('secrets-key')
      ? [
          'The old Secrets key stays for older backups. `ichor rotate secrets-key --drop-old` removes the key once those backups are gone.',
        ]
      : []),
    ...(isAll
      ? [
          'Not rotated: the values in your Kubernetes Secrets, the secrets of features, and the age key (`ichor secrets rotate FILE --age KEY`). Older backups still hold the old secrets, so rotate again after you restore one onto blank machines.',
        ]
      : []),
    ...(hasVolumeBackup(input.cluster)
      ? [`The password of the volume backups in ${volumePasswordOf(input.cluster)?.path} stays the same.`]
      : []),
  ];

  return {
    exit: 0,
    message: `${isDrop ? 'dropped the Secrets key' : 'rotated'} ${titles.join(', ') || 'no further secret'}`,
    hint: hints.join('\n'),
    safeguard,
    next: configs.length > 0 ? configs.join(' && ') : undefined,
  };
}
