/**
 * Writes short descriptions of pending changes, for alerts and the end of a run. Setting values are omitted, because alerts are sent to
 * other systems.
 */
import { groupBy } from '../../../base/node-names.ts';
import { plural } from '../../../base/plural.ts';
import { imageVersion } from '../../../catalog/kubernetes-upgrade.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { isKubernetesImage } from '../../../observe/machine-config/kubernetes-images.ts';
import { withoutNodeName } from '../step/outcome.ts';
import type { LeftStep } from './plan.ts';
import { isOfTalosVersion, isNotInEffect } from '../../../talos/settings/outside-config.ts';
import { settingLabel, sectionOfSetting } from '../../../talos/settings/setting.ts';

const MAX_NAMES = 3;

/** Names the nodes (`cp-1, w-1`), or counts them if there are many (`5 nodes`). */
export function nodesText(nodes: readonly string[]): string {
  const names = [...new Set(nodes)];
  return names.length > MAX_NAMES ? `${names.length} nodes` : names.join(', ');
}

/** Returns the nodes as the subject of a regular verb: `w-1 needs`, or `5 nodes need`. */
export function nodesWithVerb(nodes: readonly string[], verb: string): string {
  return `${nodesText(nodes)} ${verb}${plural(new Set(nodes).size, 's', '')}`;
}

/** Summarises differences: `Kubernetes v1.35.3 -> v1.36.3, machine.registries`. Several settings in one section are shown as that section. */
export function settingsText(differences: readonly ConfigDifference[]): string {
  const settings = differences.filter((difference) => versionsText(difference) === undefined);
  const sections = [...groupBy(settings, configSection)].map(([section, alike]) =>
    new Set(alike.map(settingName)).size === 1 ? settingName(alike[0]) : section,
  );
  const all = [...new Set(differences.flatMap((difference) => versionsText(difference) ?? [])), ...sections];
  const more = all.length > MAX_NAMES ? ` and ${all.length - MAX_NAMES} more` : '';

  return `${all.slice(0, MAX_NAMES).join(', ')}${more}`;
}

/** Explains why an unattended run skips these steps, merging reasons that several nodes share. */
export function skippedStepReasons(left: readonly LeftStep[]): readonly string[] {
  const explained = left.flatMap(({ step: { node }, why }) => (why === undefined ? [] : { node, why }));
  return [...groupBy(explained, ({ node, why }) => withoutNodeName(why, node))].map(([shared, alike]) => {
    const nodes = alike.flatMap(({ node }) => node ?? []);
    return new Set(nodes).size > 1 ? `on ${nodesText(nodes)}, ${shared}` : alike[0].why;
  });
}

function versionsText(difference: ConfigDifference): string | undefined {
  const { from = '', to = '' } = difference;
  if (isOfTalosVersion(difference)) return `Talos ${from} -> ${to}`;
  if (!isKubernetesImage(difference)) return undefined;
  const running = imageVersion(from);
  const wanted = imageVersion(to);
  return running && wanted && running !== wanted ? `Kubernetes ${running} -> ${wanted}` : undefined;
}

function settingName(difference: ConfigDifference): string {
  return isNotInEffect(difference) ? difference.path : settingLabel(difference);
}

function configSection(difference: ConfigDifference): string {
  return isNotInEffect(difference) ? difference.path : sectionOfSetting(difference);
}
