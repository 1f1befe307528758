/** Only keys that the cluster file names are copied into the cluster. Keys that a cluster already has stay there. */
import type { Recipe } from '../../addons/recipe.ts';
import { secretManifest, unnamedKeys } from '../../addons/secrets.ts';
import { objectText, referenceOf } from '../../kubernetes/addons/manifests.ts';
import type { Finding } from '../../spec/finding.ts';
import type { PlanInput } from '../core/step/draft.ts';
import type { AddonState } from './addon-state.ts';

const HINT =
  'Create a key for this bucket alone, and specify it in `backup.s3.accessKeyId` and `backup.s3.secretAccessKey`, such as `{ env: S3_KEY_ID }`.';

export function unnamedKeyFindings(recipe: Recipe, { installed }: AddonState, input: PlanInput): readonly Finding[] {
  const secret = recipe.secrets?.find((one) => unnamedKeys(one).length > 0);
  if (secret === undefined) return [];

  const object = objectText(referenceOf(secretManifest(secret)));
  const rule = { rule: 'backup-keys-unnamed' } as const;
  const lack = `the file does not specify the keys with which ${recipe.title} writes to its bucket`;

  if (input.isSimulated === true)
    return [
      { ...rule, severity: 'warning', message: `${lack}: only a simulation installs it without them`, hint: HINT },
    ];

  if (installed === undefined || installed.missing.includes(object))
    return [
      {
        ...rule,
        severity: 'error',
        message: `${lack}, and Ichor does not copy your own AWS_ variables into the cluster`,
        hint: HINT,
      },
    ];

  return [
    {
      ...rule,
      severity: 'warning',
      message: `${lack}: ${object} keeps its keys, which may be a person's own AWS_ variables, so replace them`,
      hint: `${HINT} Run \`ichor apply\`, and then revoke the previous key.`,
    },
  ];
}
