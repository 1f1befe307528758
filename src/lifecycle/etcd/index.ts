/** Defragments etcd and clears its alarms. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { testWrite } from './clear-alarms-operation.ts';
import { defragmentEtcd } from './defrag-operation.ts';
import { disarmAlarm } from './steps/disarm-alarm.ts';

export { clearAlarms } from './clear-alarms-operation.ts';
export { defrag } from './defrag-operation.ts';
export { planDisarming } from './steps/disarm-alarm.ts';

export const ETCD_STEPS: readonly StepDefinition[] = [testWrite, defragmentEtcd, disarmAlarm];
