/** The findings that a plan reports about an add-on. */
import { immutableText } from '../../addons/obstacles.ts';
import type { Recipe } from '../../addons/recipe.ts';
import { skippedMinor, type VersionChange } from '../../addons/upgrade-path.ts';
import type { AddonPreview, ForeignAddon } from '../../kubernetes/addons/observe.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { AddonState, WantedAddon } from './addon-state.ts';
import { fixedValueFindings, newMinorFindings } from './cilium-update.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

/** Reports known or possible differences from the file that the plan leaves unresolved. */
export function unresolvedAddonFindings(
  wanted: WantedAddon,
  { installed, foreign, isLeftToGit }: AddonState,
): readonly Finding[] {
  if (isLeftToGit === true) return [];

  const { addon, title, adopts, overwrites } = wanted;
  const { edits = [], notCompared = [], foreignSecrets = [], staleUntilDeleted = [] } = installed ?? {};

  return [
    ...(foreign === undefined || adopts ? [] : [ownerFinding(title, foreign)]),
    ...(overwrites ? [] : edits).map((message): Finding => ({
      ...byRule('addon-edited'),
      message,
      ...consentHint`To keep the edit, add it to the cluster file. ${confirmFlag([`overwrite:addon/${addon}`], 'ichor apply')} undoes it.`,
    })),
    ...(adopts ? [] : foreignSecrets).map((secret): Finding => ({
      severity: 'notice',
      rule: 'addon-not-in-effect',
      message: `${secret} and differs from the cluster file, so the value in the file has no effect`,
      ...consentHint`Change the Secret through its owner, or let Ichor manage all of ${title} with ${confirmFlag([`adopt:addon/${addon}`], 'ichor apply')}.`,
    })),
    ...staleUntilDeleted.map((workload): Finding => ({
      severity: 'warning',
      rule: 'addon-not-in-effect',
      message: `the pods of ${workload} are older than their config, and the workload's update strategy does not replace them`,
      hint: 'Delete the pods one by one.',
    })),
    ...notCompared.map((message): Finding => ({
      ...byRule('addon-not-compared'),
      message,
      hint: 'The Secret keeps its current value. To change it, make the new value available to Ichor, or delete the Secret and run `ichor apply`.',
    })),
  ];
}

function ownerFinding(title: string, { name, owner, version, ignored }: ForeignAddon): Finding {
  const differences = ignored.length === 0 ? '' : ` (not in effect: ${ignored.join(', ')})`;
  const first = /^(?:Flux|Argo)/.test(owner)
    ? ' First remove the add-on from Git, without pruning or uninstalling it.'
    : '';

  return {
    severity: 'notice',
    rule: ignored.length === 0 ? 'addon-other-owner' : 'addon-not-in-effect',
    message: `${title} ${version ?? 'of an unknown version'} belongs to ${owner}, so the file's version and values have no effect${differences}`,
    ...consentHint`${confirmFlag([`adopt:addon/${name}`], 'ichor apply')} lets Ichor manage the whole add-on with the file's values.${first}`,
  };
}

/** Checks an update. An error finding keeps the update out of the plan. */
export function updateFindings(
  { product, title }: Recipe,
  change: VersionChange | undefined,
  preview: AddonPreview | undefined,
): readonly Finding[] {
  const next = change && skippedMinor(product, change);
  if (change !== undefined && next !== undefined)
    return [
      {
        ...byRule('addon-skips-minor'),
        message: `${title} ${change.from} → ${change.to} skips a minor version, and ${title} supports only one at a time`,
        hint: `Set \`version\` to the newest ${next} release and run \`ichor apply\`. Then continue with the next minor version.`,
      },
    ];

  const notes = [...newMinorFindings(product, change), ...fixedValueFindings(preview)];
  if (preview?.failure === undefined)
    return [
      ...notes,
      ...(preview?.immutable ?? []).map((one) => ({ ...byRule('addon-immutable'), ...immutableText(one) })),
    ];

  return [
    ...notes,
    {
      ...byRule('addon-not-compared'),
      message: `the change of ${title} was not checked for immutable fields: ${preview.failure}`,
      hint: '`ichor apply` checks for immutable fields before it changes the add-on.',
    },
  ];
}
