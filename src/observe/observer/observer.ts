/** The port through which the engine observes the cluster. `cluster-observer.ts` is the real one; tests have their own. */
import type { FactName, Observation } from '../facts/observation.ts';

export interface ObserveRequest {
  /** Names of the spec. */
  readonly nodes: readonly string[];
  /** Only these are read; the others come back unread with `not asked for`. How a node is reached is always found out. */
  readonly facts: readonly FactName[];
  /** Fewer facts of all nodes but one. */
  readonly others?: { readonly than: string; readonly facts: readonly FactName[] };
  readonly kubernetes: boolean;
  /** The software that is installed in the cluster; a whole look has it anyway. */
  readonly platform?: boolean;
  /** The cluster's objects of Talos' own manifests; a whole look has them while Kubernetes is not at the version of the file. */
  readonly manifests?: boolean;
  /** `thorough` waits for a search of the subnet where a node is not found at once; `quick` (default) uses what the last one found. */
  readonly effort?: 'quick' | 'thorough';
  /** Facts that were read half a second ago are enough: for the first look of a step that only waits, right after the one before it. */
  readonly recentWillDo?: boolean;
}

export interface Observer {
  /** Never throws for an answer or a silence of a machine: both are observations. Rejects only when stopped. */
  observe(request: ObserveRequest, signal: AbortSignal): Promise<Observation>;
  /** Absent where nothing can be followed: then a waiting step only looks again and again. */
  follow?(nodes: readonly string[]): News;
}

/** Events of nodes between two looks: a reason to look, never a fact. */
export interface News {
  /** Every change of the nodes' stage will be heard, so that there is no hurry to look. */
  readonly isComplete: boolean;
  /** Calls back at the next sign of any of them; returns the function that ends that. */
  onSign(listener: () => void): () => void;
}
