/** Drafts of COSI resources: their content, before the store assigns a version and timestamps. */
import type { MachineView } from '../view.ts';
import type { Run } from '../state.ts';

export interface ResourceDraft {
  readonly id: string;
  /** A string spec is output verbatim, as for MachineTypes and for MachineConfigs in Talos 1.11. */
  readonly spec: unknown;
  readonly owner?: string;
  /** A fixed resource version, for when it must match a version shown elsewhere. By default, the version counts up. */
  readonly version?: number;
  /** When the content last changed. Defaults to when the change was first read. */
  readonly updatedMs?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly finalizers?: readonly string[];
  /** Overrides the default YAML rendering of the spec. */
  readonly yaml?: string;
  readonly proto?: Uint8Array;
}

/** All resources of one type. Undefined fields of a spec are left out. */
export type Projection = (view: RunningView) => readonly ResourceDraft[];

/** A view of a running machine. */
export interface RunningView extends MachineView {
  readonly run: Run;
}

export function isRunningView(view: MachineView): view is RunningView {
  return view.run !== undefined;
}

export function singleResource(id: string, owner: string, spec: unknown): readonly ResourceDraft[] {
  return [{ id, owner, spec }];
}
