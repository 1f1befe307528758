/** Whether a node that was upgraded would still go back to the version before with its next boot. */
import * as z from 'zod';
import { defineKind, readAll, type ResourceKind } from '../../talos-api/resources/kind.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread } from './observation.ts';

/** Holds the boot entry of before (siderolabs/talos pkg/machinery/meta, Upgrade). */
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
