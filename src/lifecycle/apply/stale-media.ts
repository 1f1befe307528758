/** Ends an upgrade with the drives and boot servers that would start the former Talos again. */
import { compareVersions } from '../../catalog/version.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { staleMediaAdvice } from '../bring-up/index.ts';
import type { Ending, Run } from '../core/runner/operation.ts';
import { upgrade } from '../talos-upgrade/index.ts';

export function withStaleMedia({ progress, input }: Run, ending: Ending): Ending {
  const done = progress.outcomes.flatMap(({ kind, step }) => (kind === 'done' ? step : []));
  const upgrades = upgrade
    .among(done)
    .filter(({ args }) => args.fromTalos !== 'unknown' && compareVersions(args.fromTalos, args.talos) < 0);

  // An interrupted run may have upgraded the other nodes.
  const nodes = input.cluster.nodes.filter(({ name }) => {
    const seen = nodeIn(input.observation, name);
    const runs = seen && valueOf(seen.facts.talos);
    return upgrades.some(({ node, args }) => node === name || args.talos === runs);
  });
  const advice = staleMediaAdvice(input, nodes);

  return advice === undefined ? ending : { ...ending, hint: [ending.hint, advice].filter(Boolean).join(' ') };
}
