/** A fault that is older than the run does not fail it. No health check sees such a fault, so the last line must name it. */
import { faultsText, probeFaults } from '../../health/pod-probe/comparison.ts';
import type { Ending, Run } from '../core/runner/operation.ts';

export function withFailedProbe({ parts }: Run, ending: Ending): Ending {
  const faults = probeFaults([], parts.tools.probes?.baseline ?? []);
  if (ending.exit !== 0 || faults.length === 0) return ending;

  const { name } = parts.cluster;
  const state = ending.message.replace(`${name} is up`, `${name} matches the file`);

  return { ...ending, message: `${state}, but ${faultsText(faults)}`, next: 'ichor doctor --probe' };
}
