/** Finds the volumes and pods that a rename would strand. */
import type { PlacedPod } from '../../kubernetes/drain/pods.ts';
import { claimsOn, type ClusterLoad } from '../../kubernetes/drain/preview.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { type Confirmed } from '../core/consent/consent.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

export interface Rename {
  readonly from: string;
  readonly to: string;
}

/** Each finding stops the rename. */
export function boundToName({ from, to }: Rename, load: ClusterLoad, confirmed: Confirmed): readonly Finding[] {
  const findings: Finding[] = [];
  // A volume's node affinity is immutable, so its pods would wait forever.
  const claims = claimsOn(from, load);

  if (claims.length > 0 && !confirmed.has(`orphan:${to}/volumes`))
    findings.push({
      ...byRule('volumes-bound'),
      message: `volumes are bound to the name ${from}, and their pods would lose them: ${claims.join(', ')}`,
      ...consentHint`The node is not renamed. Move the data off these volumes first, or abandon them with ${confirmFlag([`rename:${to}`, `orphan:${to}/volumes`])}.`,
    });

  const workloads = pinnedWorkloads({ from, to }, load);
  if (workloads.length > 0 && !confirmed.has(`orphan:${to}/pods`))
    findings.push({
      ...byRule('pods-pinned'),
      message: `pods are pinned to the name ${from}, and could not run after the rename: ${workloads.join(', ')}`,
      ...consentHint`The node is not renamed. Pin them to ${to} first, so that they start there once it exists. With ${confirmFlag([`rename:${to}`, `orphan:${to}/pods`])}, the run renames the node, and then waits for you to do that.`,
    });

  return findings;
}

function pinnedWorkloads({ from, to }: Rename, { pods, nodes }: ClusterLoad): readonly string[] {
  const remaining = new Set([to, ...nodes.map(({ name }) => name).filter((name) => name !== from)]);
  const live = pods.filter(
    ({ phase, endsBy, isMirror }) => !isMirror && endsBy === undefined && phase !== 'Succeeded' && phase !== 'Failed',
  );

  // A rolling update keeps the old pod until the one for the new name runs.
  const repinned = new Set(live.filter(({ pinnedTo }) => pinnedTo?.includes(to)).map(workloadName));
  const stranded = live.filter(
    ({ pinnedTo = [] }) => pinnedTo.includes(from) && !pinnedTo.some((name) => remaining.has(name)),
  );

  return [...new Set(stranded.map(workloadName))].filter((name) => !repinned.has(name));
}

function workloadName({ namespace, name, controller }: PlacedPod): string {
  return `${controller?.kind ?? 'Pod'} ${namespace}/${controller?.name ?? name}`;
}
