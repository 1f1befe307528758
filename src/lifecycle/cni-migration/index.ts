/** Moves a running cluster from Talos' flannel to another CNI. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { beginMigration } from './steps/begin-migration.ts';
import { endMigration } from './steps/end-migration.ts';
import { rebootForCni } from './steps/reboot-for-cni.ts';
import { disableFlannel, removeFlannel } from './steps/remove-flannel.ts';

export { afterFlannel } from './migration.ts';
export { planCniMigration, planCniSettings } from './plan-migration.ts';

export const CNI_MIGRATION_STEPS: readonly StepDefinition[] = [
  beginMigration,
  disableFlannel,
  removeFlannel,
  rebootForCni,
  endMigration,
];
