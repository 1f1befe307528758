/** Shows beside a problem how its nodes differ from the cluster file, whether or not a rule suspects those settings. */
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { withContentShown } from '../../observe/machine-config/diff.ts';
import type { Evidence } from '../evidence.ts';
import { isError, type Problem } from '../rule.ts';
import { settingName } from './match.ts';
import { driftOn, isPending, isUpgrade, type Drift } from './trace.ts';
import { SECRET } from '../../talos/settings/shown.ts';

const MAX_LINES = 8;

/** A changed name or address comes first, and what the file has gained since the last run comes last. */
export function differencesBeside(problem: Problem, evidence: Evidence): readonly string[] {
  if (!problem.some(isError)) return [];

  const names = new Set(problem.flatMap(({ node, involves = [] }) => [node, ...involves]));
  const rankOf = (one: Drift): number =>
    isPending(one, evidence) ? 2 : Number(!/hostname|addresses/i.test(settingName(one)));
  const drifted = evidence.nodes
    .filter(({ name }) => names.has(name))
    .flatMap(driftOn)
    .filter((one) => !isUpgrade(one, evidence))
    .toSorted((left, right) => rankOf(left) - rankOf(right));
  const lines = [
    ...groupBy(drifted, (one) => `${textOf(one)}${isPending(one, evidence) ? ' (not applied yet)' : ''}`),
  ].map(([text, alike]) => `${nodeNames([...new Set(alike.map(({ node }) => node))])}: ${text}`);

  return lines.length <= MAX_LINES
    ? lines
    : [...lines.slice(0, MAX_LINES - 1), `and ${lines.length - MAX_LINES + 1} more, which \`ichor plan\` lists`];
}

function textOf(difference: Drift): string {
  const { change, from = SECRET, to = SECRET } = withContentShown(difference);
  const name = settingName(difference);
  const valued = (value: string): string => (value === SECRET ? name : `${name}: ${value}`);
  if (change === 'removed') return `only the node has ${valued(from)}`;
  if (change === 'added') return `only the file has ${valued(to)}`;
  return from === to ? `${name} has a different value` : `${name} is ${from} on the node, but ${to} in the file`;
}
