/** A watch's extension points: the file source, cluster ownership, and the actors that run after each poll. */
import type { Host } from '../environment/host.ts';
import type { Environment } from '../environment/environment.ts';
import type { ClusterState, Problem, PollResult, Trouble } from './state.ts';

export interface FileSource {
  /** Called before each round. If it rejects, the previous files stay in use. */
  read(signal: AbortSignal): Promise<SourceFiles>;
  /** Called after each round with the folders that are still in use. The source may delete the others. */
  keep?(folders: ReadonlySet<string>): void;
  /** Called when the watch has ended. */
  close?(): void;
}

export interface SourceFiles {
  /** The host for working with these files. The watch overrides `signal` and `say`. A changed `cwd` reloads all files. */
  readonly host: Host;
  /** Cluster files, and folders of them. */
  readonly paths: readonly string[];
  readonly revision?: string;
  /** An error that means these files may be out of date. */
  readonly error?: Trouble;
}

export interface Ownership {
  /** Called with all watched cluster names after each read of the files. */
  follow?(clusters: readonly string[]): void;
  /**
   * Called before each poll, and every few seconds while the cluster is not owned. Returns a signal that aborts when ownership is lost; the
   * signal stays the same until then. Returns undefined or rejects if this replica does not own the cluster.
   */
  claim(cluster: string): AbortSignal | undefined | Promise<AbortSignal | undefined>;
}

/**
 * A task that runs after a poll, while polling continues. It runs at most once at a time per cluster, and only with an observation taken after
 * its previous run.
 */
export interface Actor {
  readonly name: string;
  /** Resolves with true if it changed something, which triggers an immediate poll. A rejection is logged. */
  act(turn: ActorContext): Promise<boolean>;
}

export interface ActorContext {
  readonly state: ClusterState;
  readonly poll: PollResult;
  /** `cwd` is the folder that `poll.spec` was loaded from. `signal` aborts when the watch stops, or the cluster is removed or changes owner. */
  readonly host: Host;
  readonly environment: Environment;
  /** Aborts when newer files are loaded and their spec differs from `poll.spec`. */
  readonly superseded: AbortSignal;
  /** Replaces the problems that this actor last reported for the cluster. They appear in metrics, logs and webhooks. */
  report(problems: readonly Problem[], more?: Pick<ClusterState, 'apply'>): void;
}
