/**
 * Guards the operations that erase etcd and then depend on Talos to start it again. A new Talos minor can change how etcd starts, and the
 * user would find out only when the data is already gone.
 */
import { NEWEST_TESTED_MINOR } from '../../../catalog/releases.ts';
import { compareVersions, minorOf, tryParseVersion } from '../../../catalog/version.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { requestConsent, type Draft } from '../step/draft.ts';
import { SKIP_UNTESTED, confirmText } from './consent.ts';

function isUntested(talos: string): boolean {
  return tryParseVersion(talos) !== undefined && compareVersions(minorOf(talos), NEWEST_TESTED_MINOR) > 0;
}

/** Requires a consent if a control plane runs an untested minor, or will get one from the cluster file. */
export function requireTestedTalos(draft: Draft, operation: 'restore' | 'rebuild'): void {
  const { cluster, observation } = draft.input;
  const versions = controlPlanes(cluster).flatMap(({ name, talos }) => {
    const seen = nodeIn(observation, name);
    return [talos, (seen && valueOf(seen.facts.talos)) ?? talos];
  });
  const untested = versions.find(isUntested);
  if (untested === undefined) return;

  requestConsent(draft, {
    action: 'skip',
    subject: 'untested-talos',
    need: 'required',
    loss: `this ${operation} erases etcd. Ichor has not been tested with Talos ${minorOf(untested)}, so it may fail to start etcd again`,
    hint: 'Update Ichor first. If you continue, have an etcd backup and talosctl ready to recover the cluster by hand.',
  });
}

/** The warning for a plan that brings this version to the cluster. */
export function untestedTalosFindings(talos: string): readonly Finding[] {
  if (!isUntested(talos)) return [];

  return [
    {
      ...byRule('talos-untested'),
      message: `Ichor has not been tested with Talos ${minorOf(talos)}, so it will refuse to restore or rebuild the cluster without ${confirmText([SKIP_UNTESTED])}`,
      hint: `Update Ichor, or stay on Talos ${NEWEST_TESTED_MINOR}.`,
    },
  ];
}
