/** The arguments of the step that tests the cluster before, during and after a change. */
import type { Texts } from '../step/step.ts';

export type ProbeArguments = {
  /**
   * The probes `repair`, `canary`, `first` and `cni` come after that part of the plan. `resume` comes before the rest of an earlier run's rollout,
   * `manifests` before their edit, and `upgrade` before that of Kubernetes. The other steps wait for them.
   */
  when: 'before' | 'repair' | 'canary' | 'first' | 'cni' | 'resume' | 'manifests' | 'upgrade' | 'after';
  /** The nodes that have an earlier run's edit. They must do all that they did before that run. */
  holders?: Texts;
  mustPass?: true;
  /** The canary's changes that reach no other node until this probe has passed. */
  releases?: Texts;
  /** The nodes that cannot start a pod before their repair. */
  omits?: Texts;
  /** A part of the plan is judged alone, so it needs the present state even if an earlier run has left a baseline. */
  isFresh?: true;
  /** The API may stay down after a repair, so it is waited for only if it has served a probe. */
  followsRepair?: true;
  /** The end of the run then says which changes stay. No plan has this argument. */
  followsRevert?: true;
  /** An earlier run's change may still be half done, so a failure is left to the next round. */
  mayDefer?: true;
  /** Traffic needs a later step, such as the sync of Talos' manifests, so it is judged only after that. */
  skipsTraffic?: true;
  /** The nodes on which images must still resolve. */
  pullsOn?: Texts;
  /** What the plan turns off: the tests `dns` or `service`, or the host of a registry whose login goes. */
  spares?: Texts;
};
