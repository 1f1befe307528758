/** Finds drift from the cluster file, and decides whether a rollout explains it. */
import {
  kindOf,
  pendingDifferences,
  sends,
  settingsText,
  withoutNodeName,
  type Plan,
} from '../../lifecycle/core/index.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { digestOfSpec } from './spec-digest.ts';
import type { ClusterState, PollResult } from './state.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';

/** The name of the background task that applies changes in `ichor watch --apply`. */
export const APPLIER = 'apply';

/**
 * Returns the drifted nodes; an `undefined` entry stands for the cluster itself. Ignores wait steps, and steps that are deferred to a
 * maintenance window.
 */
export function driftOf(plan: Plan): ReadonlySet<string | undefined> {
  const changes = plan.steps.filter(({ impact }) => impact !== 'none');
  return new Set([...pendingDifferences(plan), ...changes].map(({ node }) => node));
}

/** Describes the settings and versions that differ. Other drift is described by the step that would fix it. */
export function driftText({ plan, observation, spec }: PollResult, node: string | undefined): string {
  const observed = nodeIn(observation, node ?? '');
  const inConfig = (observed && valueOf(observed.facts.config))?.differences ?? [];
  const steps = plan.steps.filter((step) => step.node === node && step.impact !== 'none');
  const differences = [
    ...inConfig.filter((difference) => steps.some((step) => sends(step, difference))),
    ...pendingDifferences(plan).flatMap((one) => (one.node === node ? one.differences : [])),
  ];
  const settings = settingsText(differences.flatMap((one) => asWritten(spec, node ?? '', one)));
  const others = steps
    .filter((step) => step.impact === 'upgrade' || !inConfig.some((difference) => sends(step, difference)))
    .map((step) => withoutNodeName(kindOf(step).describe(step), node));

  return [settings, others.length > 0 && `the plan would ${others.join(', ')}`].filter(Boolean).join('; ');
}

/**
 * True until `--apply` has applied the current revision. Until then, differences are part of the rollout, and the applier reports them. False
 * if the applier is failing, for example without its store.
 */
export function isRollingOut({ reports, failingActors, apply, revision, spec }: ClusterState): boolean {
  if (!(APPLIER in reports) || failingActors?.includes(APPLIER) === true) return false;
  return apply?.wasApplied !== true || apply.revision !== (revision ?? (spec && digestOfSpec(spec)));
}
