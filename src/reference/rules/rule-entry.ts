/** What the reference says about one rule. The finding itself has the details: the node, the value and the place. */

export type RuleEntry = readonly [
  severity: 'error' | 'warning' | 'notice' | 'error or warning' | 'warning or notice' | 'any',
  meaning: string,
  remedy: string,
];

export type RuleEntries = Readonly<Record<string, RuleEntry>>;
