/** What a plan reports about volumes that are folders on EPHEMERAL. */
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { shellWord } from '../../base/shell-word.ts';
import { LOCAL_PATH_VOLUME } from '../../catalog/features/local-path.ts';
import { mountPathOf } from '../../images/disks/volume-documents.ts';
import { isConfigured } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type ObservedVolume } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { hasDefaultDirectory } from '../../spec/node-features.ts';
import type { Draft, PlanInput } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { applyVolumes } from './steps/apply-volumes.ts';
import { remakeVolume } from './steps/remake-volume.ts';
import { volumeReady } from './steps/volume-ready.ts';
import { volumeText } from './volume-needs.ts';

/** One notice for each directory, and only in the plan that creates it. A node that does not answer may have it already. */
export function newDirectoryFindings({ steps }: Draft): readonly Finding[] {
  const installs = steps.filter((step) => traitsOf(step).enrollsMachine === true && step.args['mayRun'] !== true);
  const configured = new Set([...installs, ...applyVolumes.among(steps)].map(({ node }) => node));
  const created = [
    ...volumeReady.among(steps).filter(({ node }) => configured.has(node)),
    ...remakeVolume.among(steps),
  ];
  const directories = created.filter(({ args }) => args.type === 'directory');

  return [...groupBy(directories, ({ args }) => args.volume)].map(([id, alike]) => ({
    ...byRule('volume-on-ephemeral'),
    message: `the data in ${mountPathOf(id)} on ${nodeNames(alike.map(({ node }) => node))} will be stored on the EPHEMERAL partition, which is erased by a restore, reset or rebuild`,
    hint: 'etcd backups do not include this data. To back it up or move it to a second disk, see docs/guide/first-volume.md.',
  }));
}

/** The directory of local-path is only a default, so it never takes the place of a volume that holds data, not even with a consent. */
export function displacedVolumeFindings({ cluster, observation }: PlanInput): readonly Finding[] {
  return cluster.nodes.flatMap((node): readonly Finding[] => {
    const observed = nodeIn(observation, node.name);
    if (observed === undefined || !isConfigured(observed)) return [];

    const old = valueOf(observed.facts.volumes)?.find(holdsLocalPathData);
    if (old === undefined || !hasDefaultDirectory(cluster, node)) return [];

    const wipe = ` \`ichor wipe ${shellWord(node.name)} ${old.id}\` erases it, and creates the directory.`;
    return [
      findingAboutNode(node, {
        ...byRule('local-path-volume'),
        message: `${node.name}: the file does not declare ${volumeText(old)}, so local-path would replace it with an empty directory`,
        hint: `To keep the data, declare the volume.${old.id.startsWith('u-') ? wipe : ''}`,
      }),
    ];
  });
}

/** False for a directory, and for a volume that Talos could not create. */
function holdsLocalPathData({ id, type, phase, location }: ObservedVolume): boolean {
  const isAtPath = mountPathOf(id) === mountPathOf(`u-${LOCAL_PATH_VOLUME}`);
  return isAtPath && type !== 'directory' && (phase === 'ready' || location !== undefined);
}
