/** Groups the install disks of a new cluster. They are one decision, so a person is asked once for all of them. */
import type { Plan } from '../plan/plan.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Consent } from './consent.ts';

/** Returns true if the plan creates the cluster and this consent lets it install Talos over data. A data disk never counts. */
export function isFirstInstall({ steps }: Pick<Plan, 'steps'>, { action, subject }: Consent): boolean {
  const traits = steps.map(traitsOf);
  return (
    action === 'erase' &&
    traits.some(({ startsEtcd }) => startsEtcd === 'empty') &&
    traits.some(({ enrollsMachine, destroys }) => enrollsMachine && [destroys?.confirm].flat().includes(subject))
  );
}
