/** Ends a run with the reboot that its volumes still need. People enlarge a disk because it is full now, and Talos grows a volume only at boot. */
import { shellWord } from '../../base/shell-word.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { Ending, Run } from '../core/runner/operation.ts';
import { changeVm } from '../vms/index.ts';
import { withRemarks } from '../core/runner/remarks.ts';

export function withRebootForGrowth(run: Run, ending: Ending): Ending {
  const seen = run.plan.findings.flatMap(({ rule, node }) => (rule === 'volume-grows' ? (node ?? []) : []));
  const nodes = [...new Set([...seen, ...enlargedUnseen(run)])];
  const [first] = nodes;
  if (ending.exit !== 0 || first === undefined) return ending;

  const subject =
    seen.length === 1 && nodes.length === 1 ? `a volume on ${first} grows` : `volumes on ${nodes.join(', ')} grow`;

  return {
    ...withRemarks(ending, [`${subject} at the next boot`]),
    next: `ichor reboot ${shellWord(first)}`,
  };
}

/** The nodes that have not rebooted since this run enlarged a disk, and that report no free space, as before Talos 1.12. */
function enlargedUnseen({ progress, input: { observation } }: Run): readonly string[] {
  const steps = progress.outcomes.flatMap(({ kind, step }) => (kind === 'done' ? step : []));
  return changeVm.among(steps).flatMap((step) => {
    const facts = nodeIn(observation, step.node)?.facts;
    const isReported = (facts && valueOf(facts.volumes))?.some(({ freeBehindBytes }) => freeBehindBytes !== undefined);
    const hasRebooted = steps.some(
      ({ node, impact }) => node === step.node && ['reboot', 'resize', 'upgrade', 'reinstall'].includes(impact),
    );
    return step.args.growths !== undefined && isReported !== true && !hasRebooted ? step.node : [];
  });
}
