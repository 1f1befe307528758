/** Separates what a run or an announced reboot explains from real trouble, so that the web view does not call it an outage. */
import { isPlannedOutage } from '../../app/watch/disruptions.ts';
import type { PollResult } from '../../app/watch/state.ts';
import { nodeNames } from '../../base/node-names.ts';
import { memoizeByObject } from '../../base/once.ts';
import type { Condition } from '../../health/condition.ts';
import type { Cause } from '../../health/diagnose.ts';
import { runActive } from '../../health/rules/upkeep/run-active.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { Badge, Note } from './model.ts';

export interface PlannedWork {
  /** The headline, unless something else is wrong. */
  readonly badge: Badge;
  readonly note: Note;
  /** Replaces the state of a node that is away as planned. */
  readonly stateOf: (node: string) => Badge | undefined;
  /** True if every node that is away is so as planned. Errors of the whole cluster are then put down to those nodes. */
  readonly explainsCluster: boolean;
  readonly explainsCause: (cause: Cause) => boolean;
  readonly explainsCheck: (check: Condition) => boolean;
}

/** Undefined unless a run is active or a node has announced a reboot. */
export const plannedWorkOf = memoizeByObject((poll: PollResult): PlannedWork | undefined => {
  const { run, rebooting = [], observation } = poll;
  if (run === undefined && rebooting.length === 0) return undefined;

  const isPlanned = (node: string): boolean => run?.isBringUp === true || isPlannedOutage(poll, node);
  const away = observation.nodes.filter(isAway).map(({ node }) => node);
  const explainsCluster = observation.nodes.some(({ node }) => isPlanned(node)) && away.every(isPlanned);
  const explains = (nodes: readonly string[] = []): boolean =>
    nodes.length === 0 ? explainsCluster : nodes.every(isPlanned);

  // As for alerts, a check of another node counts too: without the API, an edit that is still pending there looks like a fault.
  const explainsCheck = ({ nodes, isLasting }: Condition): boolean =>
    isLasting !== true && (explainsCluster || explains(nodes));
  const explainsCause = ({ rule, subject, nodes, severity }: Cause): boolean => {
    const check = rule === 'check-fails' ? poll.conditions.find(({ name }) => name === subject) : undefined;
    if (check !== undefined) return explainsCheck(check);

    // A warning about the whole cluster, such as an old backup, is not the run's doing.
    return rule === runActive.id || ((severity === 'error' || nodes.length > 0) && explains(nodes));
  };
  const badge: Badge = { word: run === undefined ? 'rebooting' : 'updating', tone: 'busy' };

  return {
    badge,
    note: { tone: 'busy', text: describeWork(poll, away.filter(isPlanned)) },
    stateOf: (node) => (isPlanned(node) ? (run?.isBringUp ? STARTING : badge) : undefined),
    explainsCluster,
    explainsCause,
    explainsCheck,
  };
});

const STARTING: Badge = { word: 'starting', tone: 'busy' };

/** For a poll that is older than the bring-up which is known to be under way. */
export const asBringUp = memoizeByObject((poll: PollResult): PollResult => ({
  ...poll,
  run: { holder: 'a bring-up', nodes: 'any', isBringUp: true },
}));

/** A machine in maintenance mode is yet to be installed. Only the Kubernetes API knows whether a node is ready. */
function isAway({ reached, facts }: NodeObservation): boolean {
  if (reached.kind !== 'secure') return reached.kind !== 'maintenance';

  const registered = valueOf(facts.kubernetesNode);
  return registered?.ready === false || registered?.schedulable === false;
}

function describeWork({ run, rebooting = [] }: PollResult, away: readonly string[]): string {
  if (run?.isBringUp) return 'A run is bringing the cluster up. The run reports any errors.';
  if (run === undefined) return `A planned reboot of ${nodeNames(rebooting)} is in progress.`;

  return `A run is ${away.length === 0 ? 'changing this cluster' : `updating ${nodeNames(away)}`}: ${run.holder}`;
}
