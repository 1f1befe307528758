/** Reboots and shuts down machines, and controls their power. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { restartNode, rollBack } from './steps/boot-again.ts';
import { bootWiped, wipeByNetwork } from './steps/network-wipe.ts';
import { powerCycleStep } from './steps/power-cycle.ts';
import { powerOffStep } from './steps/power-off.ts';
import { powerOnStep } from './steps/power-on.ts';
import { releaseAllVolumes } from './steps/release-volumes.ts';
import { shutDown } from './steps/shut-down.ts';

export { planNetworkWipe, whyNoNetworkWipe } from './plan-power-control.ts';
export { planBoot, planShutdownAll, refuseRiskyBoot } from './plan-power.ts';
export { powerBoot, powerCycle, powerOff, powerOn } from './power-control-operation.ts';
export { planPowerForInstalls, planStartIfOff } from './power-for-install.ts';
export { wouldRepeatHint, reboot, rebootAll, rollback, RUN_AGAIN, shutdown, shutdownAll } from './power-operation.ts';
export { admitInSameBoot, captureBootState, judgeBoot, restartNode, type BootArguments } from './steps/boot-again.ts';
export { powerOnStep } from './steps/power-on.ts';
export { judgeSilence, shutDown } from './steps/shut-down.ts';

export const POWER_STEPS: readonly StepDefinition[] = [
  restartNode,
  rollBack,
  wipeByNetwork,
  bootWiped,
  powerCycleStep,
  powerOffStep,
  powerOnStep,
  releaseAllVolumes,
  shutDown,
];
