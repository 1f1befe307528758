/** Reads which persistent volumes outlive a `rebuild` or `destroy` of the cluster. */
import { listPersistentVolumes } from '../../kubernetes/persistent-volumes.ts';
import type { Finding } from '../../spec/finding.ts';
import { outlivingFindings } from './outliving.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';

export async function readOutliving(deps: RunDeps, input: PlanInput, signal: AbortSignal): Promise<readonly Finding[]> {
  const session = input.observation.kubernetes.kind === 'read' ? deps.tools.kubernetes?.() : undefined;
  // If this fails, the plan warns that it cannot tell which claims lose their data.
  const volumes = session && (await listPersistentVolumes(session.objects, { signal }).catch(() => undefined));
  signal.throwIfAborted();
  return outlivingFindings(input.cluster, volumes);
}
