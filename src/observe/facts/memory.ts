/** Reads how much memory a machine in maintenance mode has. */
import * as z from 'zod';
import { isContainer } from '../../catalog/platforms.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { count, defineKind, readAll } from '../../talos-api/resources/kind.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread } from './observation.ts';

const memoryModuleKind = defineKind({
  namespace: 'hardware',
  type: 'MemoryModules.hardware.talos.dev',
  schema: z.object({ sizeMiB: count }),
  map: ({ sizeMiB }) => sizeMiB * 2 ** 20,
});

/** If one size is unknown, the other is used: a board may lack SMBIOS, and before Talos 1.13 the kernel's total is not served in maintenance mode. */
export interface MemorySizes {
  /** The sum of the modules. */
  readonly installedBytes: number;
  /** The kernel's total, which Talos compares with its minimum. */
  readonly usableBytes: number;
}

export const memoryFact: FactReaders<'memoryBytes'> = {
  async memoryBytes({ node, session, mode, options }) {
    if (mode !== 'maintenance') return unread('it is not in maintenance mode');
    if (node !== undefined && isContainer(node)) return unread('a container reports the memory of its host');

    const sizes = await readMemorySizes(session, options);
    return sizes === undefined
      ? unread('it does not report its memory')
      : read(sizes.usableBytes, 'Memory, MemoryModules');
  },
};

/** Returns undefined if the machine reports neither size. */
export async function readMemorySizes(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<MemorySizes | undefined> {
  const [modules, ofKernel] = await Promise.all([
    readAll(session, memoryModuleKind, options),
    readKernelTotal(session, options),
  ]);
  const ofModules = modules.reduce((total, bytes) => total + bytes, 0);
  if (ofModules === 0 && ofKernel === 0) return undefined;

  return { installedBytes: ofModules || ofKernel, usableBytes: ofKernel || ofModules };
}

/** Returns the kernel's total memory, or zero if the machine does not report it. */
async function readKernelTotal(session: TalosNodeSession, options: CallOptions): Promise<number> {
  try {
    return (await session.memory(options)).totalBytes;
  } catch (reason) {
    if (isTalosError(reason, 'unimplemented', 'permission-denied')) return 0;
    throw reason;
  }
}
