/** Secrets that must outlive the cluster are saved before a control plane loses its data. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { hasEtcd, isVoter } from '../facts/node-state.ts';
import type { StepContext } from './step-context.ts';
import { ERASE_KEPT } from '../consent/consent.ts';

/** Rejects when they cannot be saved and no other control plane has them. */
export async function saveKept(
  name: string,
  {
    cluster,
    observation,
    confirmed,
    saveKept: save,
    report,
    noteSaved,
    signal,
  }: Pick<StepContext, 'cluster' | 'observation' | 'confirmed' | 'saveKept' | 'report' | 'noteSaved' | 'signal'>,
): Promise<void> {
  const isPlane =
    cluster.nodes.some((node) => node.name === name && node.role === 'controlplane') ||
    observation.nodes.some((seen) => seen.node === name && hasEtcd(seen));
  if (!isPlane || cluster.keep === undefined || save === undefined) return;
  try {
    const path = await save(signal);
    if (path === undefined) return;
    report(`the Secrets of \`keep\` are saved in ${path}`);
    noteSaved?.({ what: 'Secrets of `keep`', path });
  } catch (reason) {
    signal.throwIfAborted();
    const why = messageOf(reason);
    const hasOthers = observation.nodes.some((node) => node.node !== name && isVoter(node));
    if (!hasOthers && !confirmed.has(ERASE_KEPT))
      throw new IchorError(
        'refused',
        `the Secrets of \`keep\` could not be saved (${why}), and ${name} is the last control plane that has them`,
        { hint: `Nothing was wiped. If they are saved elsewhere or may be lost: \`--confirm ${ERASE_KEPT}\`.` },
      );
    report(`warning: the Secrets of \`keep\` were not saved: ${why}`);
  }
}
