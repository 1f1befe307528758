/** Lists the subjects (the folders of `lifecycle/`) with their step kinds and operations. `tools/lint/house.json` defines the allowed imports. */
import { ADD_ONS_STEPS } from './add-ons/index.ts';
import { converge } from './apply/index.ts';
import { BRING_UP_STEPS } from './bring-up/index.ts';
import { CNI_MIGRATION_STEPS } from './cni-migration/index.ts';
import { CONFIG_STEPS } from './config/index.ts';
import type { RunEvent } from './core/engine/event.ts';
import { CORE_STEPS } from './core/index.ts';
import type { Plan } from './core/plan/plan.ts';
import { withKind, type StepDefinition } from './core/step/step-kind.ts';
import type { Step } from './core/step/step.ts';
import { drillNode, DRILLS_STEPS, drillVip } from './drills/index.ts';
import { clearAlarms, defrag, ETCD_STEPS } from './etcd/index.ts';
import { KUBERNETES_UPGRADE_STEPS } from './kubernetes-upgrade/index.ts';
import { MEMBERSHIP_STEPS } from './membership/index.ts';
import { NETWORK_STEPS } from './network/index.ts';
import {
  POWER_STEPS,
  powerBoot,
  powerCycle,
  powerOff,
  powerOn,
  reboot,
  rebootAll,
  rollback,
  shutdown,
  shutdownAll,
} from './power/index.ts';
import { rebuild, rebuildAll } from './rebuild/index.ts';
import { recover, restore, RESTORE_STEPS } from './restore/index.ts';
import { rotate, ROTATION_STEPS } from './rotation/index.ts';
import { TALOS_UPGRADE_STEPS } from './talos-upgrade/index.ts';
import { destroy, destroyAll, remove, reset, TEARDOWN_STEPS } from './teardown/index.ts';
import { VMS_STEPS } from './vms/index.ts';
import { restoreVolumes, VOLUME_BACKUP_STEPS } from './volume-backup/index.ts';
import { VOLUMES_STEPS, wipe } from './volumes/index.ts';

/** The step kinds of each folder. `apply` and `rebuild` use only other folders' kinds. */
export const SUBJECTS: Readonly<Record<string, readonly StepDefinition[]>> = {
  core: CORE_STEPS,
  config: CONFIG_STEPS,
  vms: VMS_STEPS,
  network: NETWORK_STEPS,
  volumes: VOLUMES_STEPS,
  'kubernetes-upgrade': KUBERNETES_UPGRADE_STEPS,
  membership: MEMBERSHIP_STEPS,
  'bring-up': BRING_UP_STEPS,
  'talos-upgrade': TALOS_UPGRADE_STEPS,
  'add-ons': ADD_ONS_STEPS,
  'cni-migration': CNI_MIGRATION_STEPS,
  power: POWER_STEPS,
  teardown: TEARDOWN_STEPS,
  restore: RESTORE_STEPS,
  'volume-backup': VOLUME_BACKUP_STEPS,
  rotation: ROTATION_STEPS,
  etcd: ETCD_STEPS,
  drills: DRILLS_STEPS,
  apply: [],
  rebuild: [],
};

/** All operations, as used by the command line, the library, and the wrong-machine and fault-schedule tests. */
export const operations = {
  apply: converge,
  reboot,
  rebootAll,
  rollback,
  shutdown,
  shutdownAll,
  powerOn,
  powerOff,
  powerCycle,
  powerBoot,
  reset,
  remove,
  wipe,
  rebuild,
  rebuildAll,
  destroy,
  destroyAll,
  recover,
  restore,
  restoreVolumes,
  drillNode,
  drillVip,
  defrag,
  clearAlarms,
  rotate,
};

export type Operations = typeof operations;

const KINDS = new Map(Object.values(SUBJECTS).flatMap((kinds) => kinds.map((one) => [one.kind, one] as const)));

/** Gives a step that was read from JSON its kind again. A kind that this version does not know stays unbound. */
export function bindStep<S extends Step>(step: S): S {
  const kind = KINDS.get(step.kind);
  return kind === undefined ? step : withKind(step, kind);
}

/** Attaches kinds to the steps of an external plan: a saved one, one from a journal, or a library user's. */
export function bindPlan(plan: Plan): Plan {
  const { steps, held, left } = plan;
  return {
    ...plan,
    steps: steps.map(bindStep),
    ...(held && { held: held.map((one) => ({ ...one, step: bindStep(one.step) })) }),
    ...(left && { left: left.map((one) => ({ ...one, step: bindStep(one.step) })) }),
  };
}

export function bindEvent(event: RunEvent): RunEvent {
  return event.kind === 'plan' ? { ...event, plan: bindPlan(event.plan) } : event;
}
