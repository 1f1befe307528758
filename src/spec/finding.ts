/** A problem or notice about a user's file, with its position. `check` lists all findings at once. */
import type { SourcePosition } from '../base/errors.ts';
import type { RuleId } from '../reference/rules/rules.ts';

export interface Finding {
  readonly severity: 'error' | 'warning' | 'notice';
  /** The rule's stable, kebab-case id, such as `address-outside-subnet`. */
  readonly rule: RuleId;
  /** Describes the problem, its subject and its cause. */
  readonly message: string;
  /** The suggested fix or next step. */
  readonly hint?: string;
  /** The parts of a `hint` that names a consent. */
  readonly offer?: ConsentOffer;
  readonly where?: SourcePosition;
  /** The text of the file around `where` with a caret line, ready to print. */
  readonly frame?: string;
  /** The affected node, if any. */
  readonly node?: string;
  /** What the finding is about, where a view or rule must match it: an object, or the reason of a refusal. */
  readonly subject?: string;
  /** The reason given under `accept`. An accepted finding has the severity `notice`, unless it predicts a failure after a wipe. */
  readonly accepted?: string;
  /** The affected add-on, if any: `cni`, `gitops` or a feature. */
  readonly addon?: string;
  /** `ichor check` reports this warning as an error, unless it is accepted. Runs leave the verdict to the node. */
  readonly failsCheck?: true;
  /** When the predicted failure is certain. Absent if the step may work. */
  readonly certain?: Certainty;
  /** The settings that cause the certain failure, as the table of settings spells them. A node that runs them already is not refused anything. */
  readonly causedBy?: readonly string[];
  /** The plan keeps its steps, but its run goes on only with a consent, or once the cluster has changed. */
  readonly holdsRun?: true;
  /** The ids of the steps that would fail or be refused. Unless a window holds them, the plan has no steps, and its run ends before any change. */
  readonly stops?: readonly string[];
  /** The outage that the finding predicts, which a plan lists with its others. */
  readonly outage?: Outage;
}

/** A sentence around a `--confirm` flag. A view that asks for the consent words it without the flag. */
export interface ConsentOffer {
  readonly before: string;
  /** The flag's values. */
  readonly tokens: readonly string[];
  /** The command to which the flag belongs, if the sentence names one. */
  readonly command: string;
  readonly after: string;
}

export interface Outage {
  /** Such as `the Kubernetes API`. */
  readonly what: string;
  /** Such as `until the cluster is back`. */
  readonly when: string;
}

/** The premise of a failure. The file cannot show it, so a plan looks for it in the observation. */
export type Certainty = 'always' | 'in-new-cluster' | 'without-dns' | 'on-bare-metal';

/** True if one of `others` reports the same rule for the same place in a file. */
export function isAmong({ rule, where }: Finding, others: readonly Finding[]): boolean {
  return (
    where !== undefined &&
    others.some(
      (one) =>
        one.rule === rule &&
        one.where?.file === where.file &&
        one.where.line === where.line &&
        one.where.column === where.column,
    )
  );
}
