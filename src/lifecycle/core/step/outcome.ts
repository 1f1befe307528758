/** What a step means to an operator. The plan on the screen is made of these, and knows no kind of step by its name. */
import type { Texts } from './step.ts';

/** Every part is optional; `outcomeOf` fills in defaults. Leave the node's name out: nodes with the same outcomes share a line. */
export interface Outcome {
  /**
   * Short imperative phrases, in the order in which they happen: `['drain', 'upgrade', 'reboot']`. Empty for a step that only waits or
   * prepares. Default: `describe` without the node's name; nothing for a step without an action.
   */
  readonly does?: Texts;
  /** The mark of its line: `+`, `~`, `^` or `-`. Default: `remove` where it leaves the cluster, `upgrade` by its impact, else `change`. */
  readonly change?: 'add' | 'change' | 'upgrade' | 'remove';
  /** Its share of the plan's headline: `upgrade Talos v1.13.9 -> v1.14.1`. Equal ones are printed once; `NODES` stands for their nodes. */
  readonly goal?: string | undefined;
  /** Changed settings. Each gets a line of its own, with all nodes that have it. */
  readonly settings?: Texts | undefined;
  /** A fact about this node alone, such as the model of its disk. It follows `does` in brackets, unless the plan would get long by it. */
  readonly detail?: string | undefined;
  /** It belongs on the line of the cluster, although it runs on a node. */
  readonly isOfCluster?: boolean;
  /** Data that is lost. Default: that of the trait `destroys`. */
  readonly erases?: Texts | undefined;
  /** What cannot be undone, besides erased data: `the old CA is no longer trusted`. */
  readonly irreversible?: string | undefined;
  /** What is unavailable, and for how long: `the VIP, for a few seconds` (with `NODES` as above). Default: the node for the step's estimate, if the step takes it down. */
  readonly unavailable?: string | false | undefined;
  /** A precaution that is taken first: `an etcd backup`. */
  readonly before?: string | undefined;
  /** The command that is printed when the run has succeeded: `ichor kubeconfig`. */
  readonly next?: string | undefined;
}

/** For a step that only waits, or only prepares another one. */
export const NO_OUTCOME: Outcome = { does: [] };

/** `reboot w-1` becomes `reboot`, and `defragment etcd on cp-1` becomes `defragment etcd`. */
export function withoutNodeName(text: string, node: string | undefined): string {
  if (node === undefined) return text;
  const name = `${node.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`)}(?=$|[ ,:;)])`;
  return text
    .replaceAll(new RegExp(` (?:on|of|for|from) ${name}`, 'g'), '')
    .replace(new RegExp(`^(\\S+(?: (?:on|off|down|up))?) ${name}`), '$1')
    .replaceAll(new RegExp(`(?<=^| )(?<!member |Node )${name}`, 'g'), 'the node');
}
