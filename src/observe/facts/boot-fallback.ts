/** Reads whether an upgraded node would still fall back to its previous version at the next boot. */
import * as z from 'zod';
import { defineKind, readAll, type ResourceKind } from '../../talos-api/resources/kind.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread, type Fact } from './observation.ts';
import { messageOf } from '../../base/errors.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';

/** The META key that holds the previous boot entry (siderolabs/talos pkg/machinery/meta, Upgrade). */
const UPGRADE_KEY = 6;

export const metaKeyKind: ResourceKind<{ readonly key: number; readonly value: string }> = defineKind({
  namespace: 'runtime',
  type: 'MetaKeys.runtime.talos.dev',
  schema: z.object({ value: z.string().default('') }),
  map: ({ value }, { id }) => ({ key: Number(id), value }),
});

export const fallbackFact: FactReaders<'mayFallBack'> = {
  async mayFallBack({ session, mode, options }) {
    if (mode === 'maintenance') return unread('it runs no config');
    const keys = await readAll(session, metaKeyKind, options);
    return read(
      keys.some(({ key }) => key === UPGRADE_KEY),
      'META key 6',
    );
  },
};

/**
 * Returns whether this is the first boot of an image that an upgrade has written. Talos keeps the fallback until the node is ready, and
 * then logs that it drops it (siderolabs/talos runtime/drop_upgrade_fallback.go).
 */
export async function readIsUpgradeBoot(
  session: TalosNodeSession | undefined,
  signal: AbortSignal,
): Promise<Fact<boolean>> {
  if (session === undefined) return unread('it does not answer');
  try {
    let isFirst = (await readAll(session, metaKeyKind, { signal })).some(({ key }) => key === UPGRADE_KEY);
    if (!isFirst)
      for await (const line of session.logs({ id: 'controller-runtime' }, { signal }))
        isFirst ||= line.includes('removing fallback entry');
    return read(isFirst, 'META key 6, the log of controller-runtime');
  } catch (reason) {
    signal.throwIfAborted();
    return unread(messageOf(reason));
  }
}
