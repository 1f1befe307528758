/** Saves the Secrets that must outlive the cluster, before a control plane loses its data. */
import { IchorError, messageOf } from '../../../base/errors.ts';
import { confirmText, ERASE_KEPT } from '../consent/consent.ts';
import { definePrecaution } from './precaution.ts';
import type { ClusterStep } from '../step/step.ts';

export const KEPT_SECRETS = 'kept Secrets';

/** `isLastCopy` means that no control plane or previously saved file has the Secrets after the wipe. */
export const saveKept = definePrecaution<ClusterStep<{ file: string; isLastCopy: boolean }>>({
  kind: 'save-kept-secrets',
  describe: ({ args }) => `save the Secrets of \`keep\` in ${args.file}`,
  outcome: ({ args }) => ({ does: [], before: `the Secrets of \`keep\` are saved in ${args.file}` }),
  async run({ args }, { saveKept: save, confirmed, noteSaved, report, signal }) {
    try {
      const path = await save(signal);
      noteSaved?.({ what: KEPT_SECRETS, path });
      return `the Secrets of \`keep\` are saved in ${path}`;
    } catch (reason) {
      signal.throwIfAborted();
      const message = `the Secrets of \`keep\` could not be saved (${messageOf(reason)})`;
      if (args.isLastCopy && !confirmed.has(ERASE_KEPT))
        throw new IchorError('refused', `${message}, and the wipe would erase their last copy`, {
          hint: `Nothing was wiped. If the Secrets are saved elsewhere or you can afford to lose them, add ${confirmText([ERASE_KEPT])}.`,
        });

      report(`warning: ${message}`, 'notice');
      return `${args.file} stays as it is`;
    }
  },
});
