/**
 * An open cluster and its operations, as callers see them. Operations and snapshots are opaque. They are parameters of methods, which
 * TypeScript compares in both directions, so the implementation may take its own, fuller types.
 */
import { operations as allOperations } from '../../lifecycle/subjects.ts';
import type { BootSource } from '../../providers/power/port.ts';
import type { SecretName } from '../../talos/secrets-bundle.ts';
import type { Cluster } from '../../spec/public-cluster.ts';
import { openCluster as openModel } from '../runs/open-cluster.ts';
import type { Consent, Observation, Plan, RunEvent, RunResult, Status, TakenBackup } from './results.ts';

export interface OpenOptions {
  /** Default: `cluster.yaml`. */
  readonly file?: string;
  /** The world file of a running simulator, whose machines are used instead of real ones. */
  readonly world?: string;
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Stops a run. */
  readonly signal?: AbortSignal;
  /** Gets warnings. */
  readonly say?: (text: string) => void;
  /** Equivalent to `--at NODE=IP`. */
  readonly at?: readonly { readonly node: string; readonly host: string }[] | undefined;
}

export interface PlanOptions {
  /** Consents, as `--confirm` takes them. */
  readonly confirm?: readonly string[];
  /** Equivalent to `--prune`. */
  readonly prune?: boolean;
}

export interface RunOptions extends PlanOptions {
  /** Gets every event, in order. It must not throw. */
  readonly onEvent?: (event: RunEvent) => void;
  /** Gets each plan before its approval. Throw to refuse it. */
  readonly onPlan?: (plan: Plan, note: string | undefined, observation: Observation) => void;
  /** Asked before the first change, and again for a plan that goes beyond the approved one. */
  readonly approve?: (plan: Plan) => Promise<boolean>;
  /** Asked for the consents that `confirm` lacks. */
  readonly askConsent?: (consents: readonly Consent[]) => Promise<boolean>;
  /** How the secrets of a new cluster are stored. */
  readonly protection?:
    | { readonly kind: 'recipients'; readonly recipients: readonly string[] }
    | { readonly kind: 'plaintext' }
    | undefined;
}

/** A handle to a cluster. It holds no connections between calls, so it needs no closing. */
export interface OpenCluster {
  readonly spec: Cluster;
  /** Observes all machines, and checks the cluster's health. The plan is that of `operations.apply()`. */
  status(): Promise<Status>;
  /** Equivalent to `--dry-run`. */
  plan(
    operation: Operation,
    options?: PlanOptions,
  ): Promise<{ readonly plan: Plan; readonly note: string | undefined }>;
  /**
   * Runs the operation, approving the plan automatically unless `approve` is given. Refusals and failures are returned as results with the
   * CLI's exit code.
   */
  run(operation: Operation, options?: RunOptions): Promise<RunResult>;
  /** Equivalent to `ichor backup`. */
  backup(request?: {
    readonly to?: string | undefined;
    readonly plaintext?: boolean | undefined;
  }): Promise<TakenBackup>;
  /** A backup or a snapshot on this computer, for `operations.restore` and `operations.recover`. */
  snapshot(path: string): Snapshot;
}

/** Only `operations` makes one. */
export interface Operation {
  /** The command that does the same: `ichor reboot`. */
  readonly command: string;
}

/** Only `cluster.snapshot` makes one. */
export interface Snapshot {
  readonly path: string;
}

interface Operations {
  apply(work?: { nodes?: ReadonlySet<string> | undefined }): Operation;
  reboot(work: { node: string }): Operation;
  rebootAll(): Operation;
  rollback(work: { node: string }): Operation;
  shutdown(work: { node: string; force?: boolean }): Operation;
  shutdownAll(work?: { force?: boolean }): Operation;
  powerOn(work: { node: string }): Operation;
  powerOff(work: { node: string; soft?: boolean; force?: boolean }): Operation;
  powerCycle(work: { node: string; force?: boolean }): Operation;
  powerBoot(work: {
    node: string;
    from?: BootSource;
    url?: string | undefined;
    wipe?: boolean;
    force?: boolean;
  }): Operation;
  reset(work: { node: string; what?: readonly string[]; graceful?: boolean; off?: boolean }): Operation;
  remove(work: { node: string; keepsDisk?: boolean }): Operation;
  wipe(work: { node: string; volume: string }): Operation;
  rebuild(work: { node: string; wipeDisk?: boolean; again?: boolean }): Operation;
  rebuildAll(work?: { keep?: readonly string[]; wipeDisk?: boolean; again?: boolean }): Operation;
  destroy(work: { node: string; off?: boolean; wipeDisk?: boolean }): Operation;
  destroyAll(work?: { off?: boolean; wipeDisk?: boolean }): Operation;
  recover(work: { snapshot: Snapshot }): Operation;
  restore(work: { snapshot: Snapshot }): Operation;
  restoreVolumes(work: {
    volumes: readonly string[];
    time?: number | undefined;
    histories?: readonly string[] | undefined;
  }): Operation;
  drillNode(work: { node: string }): Operation;
  drillVip(): Operation;
  defrag(): Operation;
  clearAlarms(): Operation;
  rotate(work: { secret: SecretName | 'all'; dropsOld?: boolean }): Operation;
}

export const operations: Operations = allOperations;

/** Rejects with an `IchorError` if the file has errors. */
export function openCluster(options: OpenOptions = {}): Promise<OpenCluster> {
  return openModel(options);
}
