/** The newer versions that `ichor outdated --offline` would list. Nothing here makes a request. */
import type { Environment } from '../../app/environment/environment.ts';
import { componentsOf } from '../../app/outdated/components.ts';
import { withKnownReleases } from '../../app/outdated/knowledge.ts';
import { findUpdate, ifNewer } from '../../app/outdated/updates.ts';
import type { PollResult } from '../../app/watch/state.ts';
import { nodeNames } from '../../base/node-names.ts';
import type { UpdateView } from './model.ts';

export function updatesView(
  environment: Pick<Environment, 'imageFolder'>,
  { spec, observation }: PollResult,
): readonly UpdateView[] {
  const all = withKnownReleases(environment, componentsOf(spec, observation));
  return all.flatMap((component) => {
    const { name, nodes, file, running, fallback, unwritable, knowledge } = component;
    const { patch, compatible, heldBack, isNewMajor, notTested } = findUpdate(component, all);
    const newer = ifNewer(component, compatible);
    if (newer === undefined && heldBack === undefined) return [];

    const isShared = all.some((other) => other !== component && other.name === name);
    // A patch release is no less tested than what runs.
    const untested = newer === undefined || newer === patch ? [] : notTested;

    return {
      name,
      nodes: isShared && nodes !== undefined ? nodeNames(nodes.map((node) => node.name)) : undefined,
      present: (unwritable === undefined ? file : undefined) ?? running[0] ?? file ?? fallback ?? '-',
      newer,
      isUntested: untested.length > 0,
      remarks: [
        ...(patch !== newer && ifNewer(component, patch) !== undefined
          ? [`The newest patch release is ${patch}.`]
          : []),
        ...(isNewMajor ? ['It is a new major version, which may need other values.'] : []),
        ...untested,
        ...(heldBack === undefined ? [] : [`${heldBack.version} is held back: ${heldBack.why}.`]),
      ],
      knownFrom: `${knowledge.from === 'cache' ? 'lookup' : "Ichor's list"} of ${knowledge.asOf.slice(0, 10)}`,
    };
  });
}
