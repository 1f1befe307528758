/** Describes a step's effect for the operator. The plan display uses only these outcomes, never step kinds. */
import type { Outage } from '../../../spec/finding.ts';
import type { Texts } from './step.ts';

/** All fields are optional; `outcomeOf` fills in defaults. Omit the node's name, so that nodes with equal outcomes share a line. */
export interface Outcome {
  /**
   * Short imperative phrases, in the order in which they happen: `['drain', 'upgrade', 'reboot']`. It is
   * empty for a step that only waits or prepares. The default is `describe` without the node's name; nothing for a step
   * without an action.
   */
  readonly does?: Texts;
  /**
   * Selects the line's marker: `+`, `~`, `^` or `-`. It defaults to `remove` if the node leaves the cluster, `upgrade` for that impact,
   * and otherwise `change`.
   */
  readonly change?: 'add' | 'change' | 'upgrade' | 'remove';
  /**
   * This text goes into the plan's headline: `upgrade Talos v1.13.9 -> v1.14.1`. Equal goals are printed once, with
   * `NODES` replaced by their nodes.
   */
  readonly goal?: string;
  /** The goal only sums up `settings`, so the headline omits it if features account for them all. */
  readonly isGoalOfSettings?: boolean;
  /** The goal if the plan also removes the node. */
  readonly goalIfReplaced?: string;
  /** Takes the place of its actions in the headline of a plan that has no goal. */
  readonly goalIfAlone?: string;
  /** What a step that only waits is waiting for, without the node's name. Default: `waitingFor`, with "it" for the node. */
  readonly awaits?: string;
  /** `finished` needs no remark on what has restarted. */
  readonly impliesRestarts?: boolean;
  /** The add-on that the goal installs. The headline omits the goal if it names a feature of that name. */
  readonly installs?: string;
  /**
   * Names the config document that a phrase of `does` is about. Of a node's phrases about one document, the plan shows
   * the last.
   */
  readonly documents?: Readonly<Record<string, string>>;
  /** Changed settings. Each gets a line of its own, with all nodes that have it. */
  readonly settings?: Texts;
  /** The charts that the step installs, such as `cilium 1.20.5`. Those of one origin share a line. */
  readonly charts?: readonly { readonly title: string; readonly origin: string }[];
  /**
   * A node-specific fact, such as the disk model. It is shown in brackets after `does`, unless that makes the
   * plan too long.
   */
  readonly detail?: string;
  /** Shows the outcome on the cluster's line, although the step runs on a node. */
  readonly isOfCluster?: boolean;
  /** The data that is lost. It defaults to the `destroys` trait. */
  readonly erases?: Texts;
  /**
   * A disk that is overwritten although nothing was recognised on it. It needs no consent, and is listed with
   * the erased data.
   */
  readonly overwrites?: string;
  /**
   * This says what a run prints when the step is done, if its evidence is only of use with `--verbose`: `Talos
   * installed`. `SETTINGS` stands for the number of changed settings.
   */
  readonly finished?: string;
  /** An irreversible effect other than data loss: `the old CA is no longer trusted`. */
  readonly irreversible?: string;
  /**
   * The outage and its duration: `the VIP, for a few seconds`. It may use `NODES`. If the step takes its node
   * down, defaults to that node and the step's estimate.
   */
  readonly unavailable?: Outage | false;
  /** A precaution that is taken first: `an etcd backup`. */
  readonly before?: string;
  /** The command that is printed when the run has succeeded: `ichor kubeconfig`. */
  readonly next?: string;
}

/** The outcome of a step that only waits or prepares another step. */
export const NO_OUTCOME: Outcome = { does: [] };

/** `reboot w-1` becomes `reboot`, and `defragment etcd on cp-1` becomes `defragment etcd`. */
export function withoutNodeName(text: string, node: string | undefined): string {
  if (node === undefined) return text;
  const name = `${RegExp.escape(node)}(?=$|[ ,:;)])`;
  return text
    .replaceAll(new RegExp(` (?:on|of|for|from) ${name}`, 'g'), '')
    .replace(new RegExp(`^(\\S+(?: (?:on|off|down|up))?) ${name}`), '$1')
    .replaceAll(new RegExp(`(?<=^| )(?<!member |Node |^rename \\S+ to )${name}`, 'g'), 'the node');
}
