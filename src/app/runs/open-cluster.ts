/** The library API for a cluster: the CLI's operations, without a terminal. */
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { createDatabaseFile, type DatabaseFile } from '../../backup/database-file.ts';
import type { TakenBackup } from '../../backup/write-backup.ts';
import { IchorError } from '../../base/errors.ts';
import { systemRandom } from '../../base/system.ts';
import type { EventSink, Operation, Reading, RunResult } from '../../lifecycle/core/index.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import type { Cluster } from '../../spec/model.ts';
import { takeBackup, type BackupRequest } from '../backups/take-backup.ts';
import { openBundle, snapshotKeys } from '../credentials/secrets.ts';
import type { Host } from '../environment/host.ts';
import { chooseEnvironment } from '../environment/world.ts';
import { loadFile, refuseErrors } from '../project/cluster-file.ts';
import { defaultFile } from '../project/default-file.ts';
import { operate, preview, withLifecycle, type OperateRequest, type ClusterTarget } from './operate.ts';
import { createRedactor } from '../../secrets/redact.ts';
import { redactedResult, redactError, redactingCallbacks } from './library-exits.ts';
import { withVitals } from '../diagnosis/vitals.ts';

export interface OpenOptions extends Partial<Pick<Host, 'cwd' | 'env' | 'signal' | 'say'>>, Pick<ClusterTarget, 'at'> {
  readonly file?: string;
  readonly world?: string;
}

interface PlanOptions {
  readonly confirm?: readonly string[];
  readonly prune?: boolean;
}

interface RunOptions extends PlanOptions, Omit<OperateRequest, 'assumesNoConsent'> {
  readonly onEvent?: EventSink;
}

/** `app/library/cluster.ts` describes each member, with the types that callers see. */
export interface OpenCluster {
  readonly spec: Cluster;
  status(): ReturnType<Lifecycle['status']>;
  plan(operation: Operation, options?: PlanOptions): Promise<Pick<Reading, 'plan' | 'note'>>;
  run(operation: Operation, options?: RunOptions): Promise<RunResult>;
  backup(request?: Omit<BackupRequest, 'at'>): Promise<TakenBackup>;
  snapshot(path: string): DatabaseFile;
}

/** Rejects with an `IchorError` if the file has errors. */
export async function openCluster(options: OpenOptions = {}): Promise<OpenCluster> {
  const { cwd = process.cwd(), file = defaultFile(cwd), env = process.env, say = () => {}, at } = options;
  const signal = options.signal ?? new AbortController().signal;
  const redactor = createRedactor();
  const host: Host = {
    cwd,
    env,
    homeDir: env['HOME'] ?? homedir(),
    random: systemRandom,
    signal,
    redactor,
    say: (text) => say(redactor.redact(text)),
  };
  const { cluster, findings } = await loadFile(host, file);
  refuseErrors(file, findings);
  if (cluster === undefined) throw new IchorError('invalid-input', `${file} is not a cluster file`);

  const environment = chooseEnvironment(host, options.world);
  const placeOf = ({ confirm, prune = false, onEvent }: RunOptions = {}): ClusterTarget => ({
    cluster,
    environment,
    at,
    confirmed: confirm,
    prunes: prune,
    sink: onEvent,
  });

  return {
    spec: cluster,
    async status() {
      const session = { ...placeOf(), bundle: await openBundle(host, cluster), command: 'ichor status' };
      return redactedResult(
        redactor,
        withLifecycle(host, session, (lifecycle) =>
          lifecycle.status(signal, { addEvidence: withVitals(session, lifecycle, signal) }),
        ),
      );
    },
    async plan(operation, given) {
      const { plan, note } = await redactedResult(redactor, preview(host, placeOf(given), operation));
      // Clone the plan to return plain data, without the step kind objects attached to its steps.
      return { plan: structuredClone(plan), note };
    },
    async run(operation, given = {}) {
      const request = redactingCallbacks(redactor, { ...given, assumesNoConsent: true });
      const result = await redactedResult(redactor, operate(host, placeOf(given), operation, request));
      redactError(redactor, result.error);
      for (const outcome of result.outcomes) if (outcome.kind === 'failed') redactError(redactor, outcome.error);
      return result;
    },
    backup: (request) => redactedResult(redactor, takeBackup(host, { cluster, environment }, { ...request, at })),
    snapshot: (path) => createDatabaseFile(path, resolve(cwd, path), snapshotKeys(host, cluster)),
  };
}
