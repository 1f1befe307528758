/** What all replicas know of a cluster's last revision. Only this keeps a failed commit from being tried again. */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { refuseNewerFormat } from '../../base/format-version.ts';
import { traitsOf, type Step } from '../../lifecycle/core/index.ts';
import type { Records } from '../../store/records.ts';

const NAME = 'unattended';

export interface ApplyRecord {
  readonly v: 1;
  readonly revision: string;
  /** Of a commit: the line of history that it belongs to. */
  readonly line?: string | undefined;
  /** `applied`: the cluster is healthy and as the file says. `begun`: not yet, after the start of a run. `drifted`: no longer. */
  readonly state: 'begun' | 'applied' | 'drifted' | 'failed';
  /** Why it has failed. */
  readonly message?: string | undefined;
  /** While a run has not ended: a digest of its steps, and how many runs in a row have begun with just these. */
  readonly unfinished?: { readonly steps: string; readonly starts: number } | undefined;
}

const schema = z.object({
  v: z.literal(1),
  revision: z.string().regex(/^[\da-f]+$/),
  line: z.string().optional(),
  state: z.enum(['begun', 'applied', 'drifted', 'failed']),
  message: z.string().optional(),
  unfinished: z.object({ steps: z.string(), starts: z.number() }).optional(),
});

/** Rejects where it cannot be read: it may say that a commit has failed. */
export async function readApplyRecord(records: Records, cluster: string): Promise<ApplyRecord | undefined> {
  const stored = await records.read(cluster, NAME);
  if (stored === undefined) return undefined;
  const what = `the record "${NAME}" of ${cluster}`;
  refuseNewerFormat(stored, what, 1);
  const { data } = schema.safeParse(stored, { jitless: true });
  if (data === undefined) throw new IchorError('invalid-input', `${what} is damaged`, { hint: 'Delete it.' });
  return data;
}

export async function writeApplyRecord(records: Records, cluster: string, record: ApplyRecord): Promise<void> {
  await records.update(cluster, NAME, () => record);
}

/** Without those that only take back what an interruption has left. */
export function digestOfSteps(steps: readonly Step[]): string {
  const ids = steps.filter((step) => traitsOf(step).cleansUp !== true).map(({ id }) => id);
  return createHash('sha256').update(ids.join()).digest('hex');
}
