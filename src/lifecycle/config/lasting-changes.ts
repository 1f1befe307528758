/** Finds the config changes that cannot be taken back, and keeps them apart from those that can. */
import { CHANGES_A_VOLUME } from '../core/step/revert-method.ts';
import { etcdVersion } from '../../catalog/etcd-arguments.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { ETCD_IMAGE, ETCD_SUBNETS } from '../../talos/settings/rows/control-plane.ts';
import { MACHINE_DISKS } from '../../talos/settings/rows/storage.ts';
import { absentControlPlanes, absentWorkers } from '../core/plan/absent-nodes.ts';
import { fleetOf, type Draft } from '../core/step/draft.ts';
import { isSentAsRepair } from '../core/step/repairs.ts';
import { isSameMinor, revertsOnFailure } from '../core/step/revert-method.ts';
import { needsManifestSync } from './steps/sync-manifests.ts';

/** The step argument that says why these changes stay. A file that asks for no way back gets none, so its steps are as they were. */
export function lastingArgument(
  { input }: Draft,
  observed: NodeObservation,
  differences: readonly ConfigDifference[],
): { readonly lasts?: string } {
  const lasts = differences.map((difference) => whyItLasts(observed, difference)).find((why) => why !== undefined);

  return lasts !== undefined && revertsOnFailure(input.cluster) ? { lasts } : {};
}

/** The repairs, which go first in a step of their own. Empty if one step has to carry them all, or can. */
export function repairsApart(
  { input }: Draft,
  observed: NodeObservation,
  differences: readonly ConfigDifference[],
): readonly ConfigDifference[] {
  if (!revertsOnFailure(input.cluster)) return [];

  const repairs = differences.filter((difference) => isSentAsRepair(input, observed, difference));
  const others = differences.filter((difference) => !repairs.includes(difference));
  if (others.length === 0) return [];

  // A restart that is no repair waits for the other nodes, whose own repair may in turn wait for this node's steps.
  const fleet = fleetOf(input);
  const absent = [absentControlPlanes, absentWorkers].flatMap<unknown>((find) =>
    find(fleet, input.observation, observed.node),
  );

  return absent.length > 0 && others.some(({ effect }) => effect?.kind === 'restart') ? [] : repairs;
}

/** The edits of Talos's manifests, which go last in a step of their own. Empty if the node has no other change. */
export function manifestEditsApart(
  draft: Draft,
  observed: NodeObservation,
  differences: readonly ConfigDifference[],
): readonly ConfigDifference[] {
  const edits = differences.filter(
    (difference) => needsManifestSync(draft, difference) && !isSentAsRepair(draft.input, observed, difference),
  );

  return edits.length < differences.length ? edits : [];
}

/** No config step sends a key: only a rotation does, or a step of a volume. */
function whyItLasts({ facts }: NodeObservation, difference: ConfigDifference): string | undefined {
  if (MACHINE_DISKS.has(difference)) return CHANGES_A_VOLUME;
  if (ETCD_SUBNETS.has(difference)) return "the other members follow etcd's new address";
  if (!ETCD_IMAGE.is(difference)) return undefined;

  const talos = valueOf(facts.talos) ?? '';
  const from = etcdVersion(talos, difference.from) ?? '';
  const to = etcdVersion(talos, difference.to) ?? '';

  return isSameMinor(from, to)
    ? undefined
    : 'a new etcd minor version may store data that the previous one cannot read';
}
