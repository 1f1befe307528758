/** What a plan has read about the PVCs and their backups. */
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import type { LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import type { LostFiles } from '../../kubernetes/volumes/volume-losses.ts';
import { readClaimFolder, type ClaimFolder } from '../../observe/facts/claim-folder.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { readFact } from '../core/runner/claim-backups.ts';
import { openNode } from '../core/step/change-node.ts';
import type { PlanInput } from '../core/step/draft.ts';
import type { StepTools } from '../core/step/step-context.ts';

export interface KnownClaims {
  readonly tools: StepTools;
  readonly input: Pick<PlanInput, 'cluster' | 'observation'>;
  readonly signal: AbortSignal;
  /** Undefined if they cannot be listed. */
  readonly backups: readonly VolumeBackup[] | undefined;
  /** Undefined if they cannot be read. */
  readonly bound: readonly LocalPathClaim[] | undefined;
  readonly accepted: readonly LostFiles[];
}

/** Undefined if the node does not tell. */
export async function readFolder(
  node: string,
  path: string,
  { tools, input, signal }: KnownClaims,
): Promise<ClaimFolder | undefined> {
  if (nodeIn(input.observation, node)?.reached.kind !== 'secure') return undefined;

  const folder = await readFact(async () => {
    const open = await openNode(node, { ...tools, signal });
    return open && readClaimFolder(open.session, path, open.options);
  }, signal);

  return valueOf(folder);
}
