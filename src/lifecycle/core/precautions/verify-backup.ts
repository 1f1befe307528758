/**
 * Verifies the backup to be restored, right before the first wipe. This run may have written the file, or the file may have changed while the user
 * read the plan.
 */
import { requireIntactDatabase } from '../../../backup/database-file.ts';
import { IchorError } from '../../../base/errors.ts';
import { NO_OUTCOME } from '../step/outcome.ts';
import { definePrecaution } from './precaution.ts';
import type { ClusterStep } from '../step/step.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

export const verifyBackup = definePrecaution<ClusterStep<{ path: string; revision?: number }>>({
  kind: 'verify-backup',
  describe: ({ args }) => `verify ${args.path}`,
  outcome: () => NO_OUTCOME,
  async run({ args }, { snapshot }) {
    if (snapshot === undefined) throw new IchorError('internal', 'no saved database was given');
    const { revision } = await requireIntactDatabase(snapshot);
    if (revision === (args.revision ?? revision)) return `${args.path} is intact`;
    throw new IchorError('world-moved', `${args.path} has changed since the plan was made`, {
      hint: `${NOTHING_CHANGED} Run this again.`,
    });
  },
});
