/** The shared record of a cluster's last revision. It is the only guard against retrying a failed commit. */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { refuseNewerFormat } from '../../base/format-version.ts';
import { traitsOf, type HeldEdit, type Step } from '../../lifecycle/core/index.ts';
import type { Records } from '../../store/records.ts';
import type { Redactor } from '../../secrets/redact.ts';
import type { NodeBoot } from './own-node.ts';

const NAME = 'unattended';

export interface ApplyRecord {
  readonly v: 1;
  readonly revision: string;
  /** The id of the Git history that the commit belongs to (see `Branch.line`). Absent if the revision is not a commit. */
  readonly line?: string;
  /** `begun`: a run has started. `applied`: the cluster is healthy and matches the file. `drifted`: it was applied, but that no longer holds. */
  readonly state: 'begun' | 'applied' | 'drifted' | 'failed';
  /** The reason for a failure. */
  readonly message?: string;
  /** Set during a run: a digest of its steps, and the number of consecutive runs that started with the same steps. */
  readonly unfinished?: { readonly steps: string; readonly starts: number };
  /** The only control plane before a run that may upgrade it. It stays if the watcher dies with that node. */
  readonly beforeUpgrade?: NodeBoot;
  /** The failed run has broken something, so the same files must not be sent again. */
  readonly hasBreak?: boolean;
  /** It outlives its revision. */
  readonly hold?: Hold;
}

/** The edits that a run has taken back. */
export interface Hold {
  readonly edits: readonly HeldEdit[];
  /** The message of that run's failure. */
  readonly message: string;
  /** The last revision in which a run has found the edits unchanged. */
  readonly revision: string;
}

const schema = z.object({
  v: z.literal(1),
  revision: z.string().regex(/^[\da-f]+$/),
  line: z.string().optional(),
  state: z.enum(['begun', 'applied', 'drifted', 'failed']),
  message: z.string().optional(),
  unfinished: z.object({ steps: z.string(), starts: z.number() }).optional(),
  beforeUpgrade: z.object({ node: z.string(), bootId: z.string(), talos: z.string() }).optional(),
  hasBreak: z.boolean().optional(),
  hold: z
    .object({
      edits: z.array(
        z.object({ node: z.string(), settings: z.record(z.string(), z.string()), target: z.string().optional() }),
      ),
      message: z.string(),
      revision: z.string(),
    })
    .optional(),
});

/** Rejects if the record is unreadable, since it may mark the commit as failed. */
export async function readApplyRecord(records: Records, cluster: string): Promise<ApplyRecord | undefined> {
  const stored = await records.read(cluster, NAME);
  if (stored === undefined) return undefined;

  const what = `the record "${NAME}" of ${cluster}`;
  refuseNewerFormat(stored, what, 1);
  const { data } = schema.safeParse(stored, { jitless: true });
  if (data === undefined) throw new IchorError('invalid-input', `${what} is damaged`, { hint: 'Delete the record.' });

  return data;
}

export async function writeApplyRecord(
  records: Records,
  cluster: string,
  record: ApplyRecord,
  redactor: Redactor,
): Promise<void> {
  await records.update(cluster, NAME, () => redactor.redactForStorage(record));
}

/** Hashes the step ids, ignoring cleanup steps. */
export function digestOfSteps(steps: readonly Step[]): string {
  const ids = steps.filter((step) => traitsOf(step).cleansUp !== true).map(({ id }) => id);
  return createHash('sha256').update(ids.join()).digest('hex');
}
