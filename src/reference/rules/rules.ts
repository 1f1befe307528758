/** Every rule that a finding can name, for `ichor explain`, `accept` and `docs/reference/findings.md`. */
import { CONFIG_RULES } from './configs.ts';
import { DISK_RULES } from './disks.ts';
import { FEATURE_RULES } from './features.ts';
import { FILE_RULES } from './file.ts';
import { IMAGE_RULES } from './images.ts';
import { MACHINE_RULES } from './machines.ts';
import { NETWORK_RULES } from './network.ts';
import { NODE_RULES } from './nodes.ts';
import { POWER_RULES } from './power.ts';
import type { Consequence, RuleEntries, RuleEntry } from './rule-entry.ts';
import { REBUILD_RULES } from './rebuilds.ts';
import { RUN_RULES } from './runs.ts';
import { SECRET_RULES } from './secrets.ts';
import { BOOTSTRAP_RULES, BOOTSTRAP_RUN_RULES } from './bootstrap.ts';
import { BACKUP_RULES } from './backups.ts';

export interface RuleGroup {
  readonly title: string;
  /** What is examined: the cluster file, the running machines, the steps of one run, files with secrets, or `accept` itself. */
  readonly about: 'file' | 'machines' | 'run' | 'secrets' | 'accept';
  readonly rules: RuleEntries;
}

const ACCEPT_RULES = {
  'accept-invalid': [
    'warning',
    'An entry of `accept` refers to a rule that does not exist, or one that cannot be accepted.',
    'Fix the name, or remove the entry.',
    'advice',
  ],
  'accept-unused': [
    'warning',
    'An entry of `accept` refers to a warning that is no longer reported.',
    'Remove the entry, or remove the node from the entry.',
    'advice',
  ],
} as const satisfies RuleEntries;

const GROUPS = [
  { title: 'Syntax and layers', about: 'file', rules: FILE_RULES },
  { title: 'Nodes, boot and VMs', about: 'file', rules: NODE_RULES },
  { title: 'Power control', about: 'file', rules: POWER_RULES },
  { title: 'Network', about: 'file', rules: NETWORK_RULES },
  { title: 'Disks and volumes', about: 'file', rules: DISK_RULES },
  { title: 'Images and versions', about: 'file', rules: IMAGE_RULES },
  { title: 'Patches and machine configs', about: 'file', rules: CONFIG_RULES },
  { title: 'Features and GitOps', about: 'file', rules: FEATURE_RULES },
  { title: 'The bootstrap chain', about: 'file', rules: BOOTSTRAP_RULES },
  { title: 'Machines and the running cluster', about: 'machines', rules: MACHINE_RULES },
  { title: 'Backups', about: 'machines', rules: BACKUP_RULES },
  { title: 'Plans and runs', about: 'run', rules: RUN_RULES },
  { title: 'The bootstrap chain in a plan', about: 'run', rules: BOOTSTRAP_RUN_RULES },
  { title: 'Rebuilds', about: 'run', rules: REBUILD_RULES },
  { title: 'Files with secrets', about: 'secrets', rules: SECRET_RULES },
  { title: 'Accepted warnings', about: 'accept', rules: ACCEPT_RULES },
] as const;

export const RULE_GROUPS: readonly RuleGroup[] = GROUPS;

type Severity = 'error' | 'warning' | 'notice';

/** The ids in these tables whose severity is one of `Wanted`. */
type IdsWith<Table, Wanted> = Table extends RuleEntries
  ? { [Id in keyof Table]: Table[Id][0] extends Wanted ? Id : never }[keyof Table]
  : never;

export type RuleId = IdsWith<(typeof GROUPS)[number]['rules'], string>;

/** A rule that always has the same severity. */
export type FixedSeverityRuleId = IdsWith<(typeof GROUPS)[number]['rules'], Severity>;

export interface Rule extends Pick<RuleGroup, 'about'> {
  readonly severity: RuleEntry[0];
  readonly meaning: string;
  readonly remedy: string;
  /** Undefined for a rule that is never a warning. */
  readonly consequence?: Consequence;
}

export const RULES: ReadonlyMap<string, Rule> = new Map(
  RULE_GROUPS.flatMap(({ about, rules }) =>
    Object.entries(rules).map(([name, [severity, meaning, remedy, consequence]]) => [
      name,
      { about, severity, meaning, remedy, consequence },
    ]),
  ),
);

/** The `severity` and `rule` fields of a finding, for a rule with a fixed severity. Other rules state their severity at the call site. */
export function byRule(rule: FixedSeverityRuleId): { readonly severity: Severity; readonly rule: RuleId } {
  return { severity: RULES.get(rule)?.severity as Severity, rule };
}

/** Explains why a rule cannot be listed under `accept`; undefined if it can. */
export function whyNotAcceptable(rule: Rule): string | undefined {
  const { severity, about } = rule;
  if (severity === 'error') return 'it is an error';
  if (about === 'run' && !predictsFailure(rule)) return 'it describes one run, and the next run may differ';
  if (about === 'secrets') return '`ichor secrets check` does not read `accept`';
  return about === 'accept' ? 'it is about `accept` itself' : undefined;
}

export function predictsFailure(rule: Rule | undefined): boolean {
  return typeof rule?.consequence === 'object' && 'breaks' in rule.consequence;
}
