/** A step of a plan is versioned JSON that can be printed, stored and reviewed. Its behaviour is defined by its kind, in a `steps/` folder. */

/** The disturbance that the step causes, from least to most. It gives the step its default traits. */
export type Impact =
  | 'none'
  | 'live'
  | 'restart'
  | 'network'
  | 'reboot'
  | 'resize'
  | 'upgrade'
  | 'reinstall'
  | 'destroys';

export interface Step<Args extends StepArguments = StepArguments> {
  readonly v: 1;
  /** Stable for the same work on the same node: `apply-config/cp-1`. */
  readonly id: string;
  readonly kind: string;
  /** Absent for steps about the whole cluster. */
  readonly node?: string;
  readonly args: Readonly<Args>;
  readonly reason: StepReason;
  readonly impact: Impact;
  /** Human-readable conditions that the kind checks on the live node just before it acts. */
  readonly preconditions: readonly string[];
  /** The facts on which the planner based this step. */
  readonly facts: readonly FactDigest[];
  readonly waitsFor: readonly string[];
  /** The text that follows "waiting for": `etcd on cp-2 to become a voter`. */
  readonly waitingFor: string;
  readonly estimateMs: number;
}

/** Describes a step on one node. */
export interface NodeStep<Args extends StepArguments = Record<never, never>> extends Step<Args> {
  readonly node: string;
}

/** Describes a step about the whole cluster. */
export interface ClusterStep<Args extends StepArguments = Record<never, never>> extends Step<Args> {
  readonly node?: never;
}

export type Texts = readonly string[];

export type StepArguments = Readonly<Record<string, string | number | boolean | readonly string[]>>;

export interface StepReason {
  /** The position in the spec that calls for the step: `cluster.yaml:24:3`. */
  readonly spec?: string;
  /** The observed fact that makes the step necessary. */
  readonly fact: string;
}

export interface FactDigest {
  /** The fact's path in the observation, such as `nodes/cp-1/stage`. */
  readonly path: string;
  readonly digest: string;
}

/**
 * Holds the settings that a step sends: `changes` describes them, and `places` holds the digests of their config paths.
 */
export type ConfigChanges = { changes: Texts; places: Texts };

/**
 * Holds the data that a step destroys: `destroys` describes it, and `confirm` holds the subjects of the required
 * consents.
 */
export type Erasure = { destroys: Texts; confirm: Texts | string };
