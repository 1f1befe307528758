/** The reference entry for one rule. A finding adds the details: node, value and position. */

export type RuleEntry = readonly [
  severity: 'error' | 'warning' | 'notice' | 'error or warning' | 'warning or notice' | 'any',
  meaning: string,
  remedy: string,
];

export type RuleEntries = Readonly<Record<string, RuleEntry>>;
