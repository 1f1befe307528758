/** Backs up what a restore has brought back. Until then, the PVC's newest backup is that of the files which the restore has replaced. */
import { messageOf } from '../../base/errors.ts';
import type { Run } from '../core/runner/operation.ts';
import { readClaimPlaces } from '../core/step/claim-places.ts';
import { skipSaveToken } from '../core/step/save-claims.ts';
import { runBackupJob } from '../core/step/volume-task.ts';

/** The restore is complete by then, so a failure is only a warning. */
export async function backUpRestored(run: Run, claims: readonly string[]): Promise<void> {
  if (claims.length === 0) return;

  const failures = await backUpNodes(run, claims).catch((reason: unknown) => {
    run.signal.throwIfAborted();
    return [messageOf(reason)];
  });

  for (const why of failures)
    run.request.onNote?.(
      `warning: the restored files could not be backed up (${why}). Run \`ichor backup --volumes\`.`,
    );
}

async function backUpNodes({ parts, input, signal }: Run, claims: readonly string[]): Promise<readonly string[]> {
  const { cluster, observation, confirmed } = input;
  const tools = { ...parts.tools, cluster, observation, signal };
  const places = await readClaimPlaces(claims, tools);
  const nodes = [...new Set(places.map(({ node }) => node))].filter((node) => !confirmed?.has(skipSaveToken(node)));

  const results = nodes.map(async (node) => {
    parts.emit({ kind: 'step-progress', message: `backing up the restored files on ${node}` });
    const why = await runBackupJob(node, { isAwaited: true }, tools);

    return why === undefined ? [] : `${node}: ${why}`;
  });

  return (await Promise.all(results)).flat();
}
