/** The reference entry for one rule. A finding adds the details: node, value and position. */

/** The kinds of step that a rule can be about, as the reference names them. `lifecycle/core/plan/consequences.ts` finds them in a plan. */
export const OCCASIONS = {
  install: 'the install of a node',
  upgrade: 'a Talos upgrade',
  config: 'a config change',
  network: 'a network change',
  volume: 'a volume change',
  bootstrap: 'the start of a new cluster',
  kubernetes: 'a Kubernetes upgrade',
  'addon-install': 'the install of the add-on',
  'addon-update': 'an update of the add-on',
} as const;

export type Occasion = keyof typeof OCCASIONS;

/** What Ichor does about a warning (docs/design/04-errors-and-warnings.md). */
export type Consequence =
  /** It predicts that these steps fail or break something. A plan with one prints it, and a certain failure stops the run. */
  | { readonly breaks: readonly Occasion[] }
  /** It is a notice that a plan with one of these steps prints, too. That plan's JSON has it as a warning. */
  | { readonly mattersTo: readonly Occasion[] }
  /** The planner finds it, so it is printed in full by each plan that it concerns. */
  | 'in-plan'
  /** It explains why a setting has no effect. No step shows that, so `plan` and `apply` always print it. */
  | 'no-effect'
  /** `check` prints it, and a plan at most counts it. */
  | 'advice';

/** A rule that can be a warning must state its consequence. */
export type RuleEntry =
  | readonly [severity: 'error' | 'notice', meaning: string, remedy: string]
  | readonly [
      severity: 'notice' | 'warning' | 'error or warning' | 'warning or notice' | 'any',
      meaning: string,
      remedy: string,
      consequence: Consequence,
    ];

export type RuleEntries = Readonly<Record<string, RuleEntry>>;

/** The steps that a rule predicts to fail, or matters to. */
export function occasionsOf(consequence: Consequence | undefined): readonly Occasion[] {
  if (typeof consequence !== 'object') return [];
  return 'breaks' in consequence ? consequence.breaks : consequence.mattersTo;
}

export function consequenceText(consequence: Consequence): string {
  if (consequence === 'advice') return 'advice';
  if (consequence === 'no-effect') return 'printed in every plan';
  if (consequence === 'in-plan') return 'printed in the plan';
  const steps = occasionsOf(consequence).map((occasion) => OCCASIONS[occasion]);
  return `${'breaks' in consequence ? 'can break' : 'printed before'} ${steps.join(' or ')}`;
}
