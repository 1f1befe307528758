/** Reads from a run's plans which harm to the witness application they have announced. */
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { outcomeOf, traitsOf } from '../../../../src/lifecycle/core/step/step-kind.ts';
import type { Step } from '../../../../src/lifecycle/core/step/step.ts';
import { bindStep } from '../../../../src/lifecycle/subjects.ts';
import type { Outcome } from '../run.ts';

/** `lost-objects` means that etcd starts empty, and `lost-tokens` that running pods need a restart to use the API. */
export type Harm = 'outage' | 'lost-file' | 'lost-objects' | 'lost-tokens';

export function announcedHarm(outcome: Outcome, pinnedTo: string | undefined): readonly Harm[] {
  const plans = plansOf(outcome);
  const steps = stepsOf(outcome);
  const consents = plans.flatMap((plan) => plan.consents ?? []).filter(({ givenAs }) => givenAs !== undefined);
  const interruptsCluster = consents.some(({ action, node }) => action === 'interrupt' && node === undefined);
  const forgetsNode = consents.some(({ action, subject }) => action === 'forget' && subject === pinnedTo);
  const harm: Harm[] = [];
  if (interruptsCluster || steps.some(stopsPods) || plans.some(warnsOfOutage)) harm.push('outage');
  if (forgetsNode || steps.some((step) => step.node === pinnedTo && erasesFiles(step))) harm.push('lost-file');
  if (steps.some((step) => traitsOf(step).startsEtcd === 'empty')) harm.push('lost-objects');
  if (interruptsCluster && steps.some(({ kind }) => kind === 'send-secrets')) harm.push('lost-tokens');

  return harm;
}

/** False if the run leaves machines powered off or blank by design. */
export function keepsCluster(command: string, outcome: Outcome): boolean {
  if (['destroy', 'reset', 'shutdown'].includes(command)) return false;
  return !outcome.events.some(
    (event) => event.kind === 'step-progress' && event.manual?.action === 'stop' && event.manual.wipe.length === 0,
  );
}

function plansOf({ events }: Outcome): readonly Plan[] {
  return events.flatMap((event) => (event.kind === 'plan' ? event.plan : []));
}

function stepsOf(outcome: Outcome): readonly Step[] {
  return plansOf(outcome).flatMap(({ steps }) => steps.map(bindStep));
}

/** A node that is drained first is no excuse: the budget keeps one replica serving. */
function stopsPods(step: Step): boolean {
  const { unavailable } = outcomeOf(step);
  if (unavailable !== undefined) return unavailable !== false;
  const { takesNodeDown, drains } = traitsOf(step);
  return takesNodeDown === true && drains !== true;
}

function warnsOfOutage({ findings }: Plan): boolean {
  return findings.some(
    ({ rule, message }) =>
      rule === 'drain-outage' ||
      (['drain-no-replica', 'drain-no-room'].includes(rule) && /witness\/web|kube-system\/coredns/.test(message)),
  );
}

function erasesFiles(step: Step): boolean {
  const { destroys, wipes, leavesCluster } = traitsOf(step);
  return (
    destroys !== undefined && (wipes === undefined || leavesCluster === true || wipes.volumes.includes('EPHEMERAL'))
  );
}
