/** Shared flags and loader for commands that run an operation. */
import type { Operation } from '../../lifecycle/core/index.ts';
import type { Operations } from '../../lifecycle/subjects.ts';
import type { IchorContext } from '../context.ts';
import {
  fileFlag,
  outputFlag,
  verboseFlag,
  worldFlag,
  type FileFlags,
  type OutputFlags,
  type VerboseFlags,
  type WorldFlags,
} from '../flags.ts';
import { confirmFlag } from './plan.ts';

export interface OperationFlags extends FileFlags, OutputFlags, VerboseFlags, WorldFlags {
  readonly yes: boolean;
  readonly dryRun: boolean;
  readonly confirm?: readonly string[];
}

export interface RebootingFlags extends OperationFlags {
  readonly rebootMode?: 'default' | 'powercycle';
}

export const operationFlags = {
  ...fileFlag,
  ...confirmFlag,
  yes: { kind: 'boolean', brief: 'Approve the plan without asking', default: false },
  dryRun: { kind: 'boolean', brief: 'Show the plan without running it', default: false },
  ...verboseFlag,
  ...worldFlag,
  ...outputFlag,
} as const;

/** The operation flags plus --reboot-mode. */
export const rebootingFlags = {
  ...operationFlags,
  rebootMode: {
    kind: 'enum',
    values: ['default', 'powercycle'],
    brief: 'Use powercycle to reboot through the firmware instead of kexec, including during upgrades',
    optional: true,
  },
} as const;

/** Builds the loader for a command that does nothing but run the operation that `pick` returns. */
export function runs<Flags extends OperationFlags, Args extends readonly unknown[]>(
  pick: (operations: Operations, flags: Flags, ...args: Args) => Operation,
): () => Promise<(this: IchorContext, flags: Flags, ...args: Args) => Promise<void>> {
  return async () => {
    const { operations, runOperation } = await import('../cluster/run-operation.ts');
    return function run(flags, ...args) {
      return runOperation(this, flags, pick(operations, flags, ...args));
    };
  };
}
