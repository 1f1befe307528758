/** What a watch can be given: where its files come from, which clusters are its own, and what is done after a look. */
import type { Host } from '../environment/host.ts';
import type { Surroundings } from '../environment/surroundings.ts';
import type { ClusterState, Problem, Sight, Trouble } from './state.ts';

export interface FileSource {
  /** Called before each round. Where it rejects, the clusters stay as they were. */
  read(signal: AbortSignal): Promise<SourceFiles>;
  /** Gets, after each round, the `cwd` of all files that are still in use. The others may be removed. */
  keep?(folders: ReadonlySet<string>): void;
  /** Called when the watch has ended. */
  close?(): void;
}

export interface SourceFiles {
  /** For all that is done with these files; the watch gives it its own `signal` and `say`. With another `cwd` all files are loaded again. */
  readonly host: Host;
  /** Cluster files, and folders of them. */
  readonly paths: readonly string[];
  readonly revision?: string | undefined;
  /** Why these may not be the newest files. */
  readonly error?: Trouble | undefined;
}

export interface Ownership {
  /** Gets the names of all clusters after each reading of the files. One that is missing is no longer watched. */
  follow?(clusters: readonly string[]): void;
  /**
   * Asked before each look, and every few seconds while the answer is no. Undefined, or a rejection: the cluster is not ours. Else a signal that aborts
   * when it stops being ours: the same one for as long as it stays so.
   */
  claim(cluster: string): AbortSignal | undefined | Promise<AbortSignal | undefined>;
}

/** It runs beside the looks, which go on meanwhile. For one cluster it is never called twice at once, and never with a sight from before its last end. */
export interface Actor {
  readonly name: string;
  /** Resolves with true where it has changed something: the cluster is then looked at again at once. A rejection is noted. */
  act(turn: Turn): Promise<boolean>;
}

export interface Turn {
  readonly state: ClusterState;
  readonly sight: Sight;
  /** Its folder is that of `sight.spec`. Its signal aborts when the watch stops, or the cluster is removed or no longer ours. */
  readonly host: Host;
  readonly surroundings: Surroundings;
  /** Aborts when newer files have loaded that describe the cluster differently than `sight.spec`. */
  readonly superseded: AbortSignal;
  /** Replaces this actor's problems of the cluster. They reach metrics, logs and webhooks. */
  report(problems: readonly Problem[], more?: Pick<ClusterState, 'apply'>): void;
}
