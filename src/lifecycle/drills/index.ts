/** Causes failures on purpose, and measures their effect. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { releaseVip } from './steps/release-vip.ts';

export { drillNode, drillVip } from './drills-operation.ts';

export const DRILLS_STEPS: readonly StepDefinition[] = [releaseVip];
