/** Detects whether a node runs its config in try mode, and whether it has reverted. */
import {
  isInTryMode,
  readActiveAndStoredConfigs,
  type ActiveAndStoredConfigs,
} from '../../talos-api/resources/machine-config.ts';
import { wantedForm } from './config.ts';
import type { FactReaders } from './fact-reader.ts';
import { readLinks } from './identity.ts';
import {
  nodeIn,
  read,
  unread,
  valueOf,
  type NodeObservation,
  type Observation,
  type ObservedLink,
} from './observation.ts';
import { settingDifferences } from '../machine-config/diff.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';

export interface ConfigTrial {
  readonly isTried: boolean;
  /** True if every tried change matches the cluster file. */
  readonly isWanted: boolean;
  /** The number of config changes since boot, including reverts from try mode. */
  readonly changes: number;
}

export const configTrialFact: FactReaders<'configTrial'> = {
  async configTrial({ session, mode, options, wantedConfig }) {
    if (mode === 'maintenance') return unread('in maintenance there is no config to fall back to');
    const nodeConfigs = await readActiveAndStoredConfigs(session, options);
    if (nodeConfigs === undefined) return unread('it has no active config');
    const isOnTrial = isInTryMode(nodeConfigs);
    const isWanted = isOnTrial && areTriedChangesWanted(nodeConfigs, wantedConfig, await readLinks(session, options));
    return read({ isTried: isOnTrial, isWanted, changes: Number(nodeConfigs.active.version) }, 'MachineConfigs');
  },
};

function areTriedChangesWanted(
  { active, persistent }: ActiveAndStoredConfigs,
  wanted: WantedConfig | undefined,
  links: readonly ObservedLink[],
): boolean {
  if (persistent === undefined || wanted === undefined) return false;
  const tried = settingDifferences(persistent.text, active.text).map(({ place }) => place);
  const open = settingDifferences(active.text, wantedForm(active.text, wanted, links), wanted.ephemeral);
  return !open.some((difference) =>
    tried.some((place) => isPartOf(difference.place, place) || isPartOf(place, difference.place)),
  );
}

/** Returns true if `place` equals `whole` or lies below it. Both arguments are key paths, encoded as JSON arrays. */
function isPartOf(place: string, whole: string): boolean {
  return place === whole || place.startsWith(`${whole.slice(0, -1)},`);
}

export function triesConfig(node: NodeObservation | undefined): boolean {
  return node !== undefined && valueOf(node.facts.configTrial)?.isTried === true;
}

/** Returns true if the node runs the file's config in try mode, whether sent by this run or by an interrupted one. */
export function triesWantedConfig(node: NodeObservation | undefined): boolean {
  return triesConfig(node) && node !== undefined && valueOf(node.facts.configTrial)?.isWanted === true;
}

/** Returns whether the node's running config has changed since this run's call. */
export function hasChangedConfig(node: NodeObservation, before: Observation | undefined): boolean {
  const earlier = before === undefined ? undefined : nodeIn(before, node.node);
  const was = earlier === undefined ? undefined : valueOf(earlier.facts.configTrial);
  const is = valueOf(node.facts.configTrial);
  return was !== undefined && is !== undefined && was.changes !== is.changes;
}
