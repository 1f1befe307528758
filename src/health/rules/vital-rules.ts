/** The rules for failures that nothing else reports. They are advisory, and each has an alert of its own in `ichor watch`. */
import type { Rule } from '../rule.ts';
import { diskFailing } from './vitals/disk-failing.ts';
import { linkFlaps } from './vitals/link-flaps.ts';
import { loadBalancerAddress } from './vitals/load-balancer-address.ts';
import { memoryKills } from './vitals/memory-kills.ts';
import { networkVolumeDead } from './vitals/network-volume-dead.ts';
import { nodeUnderPressure } from './vitals/node-under-pressure.ts';
import { serviceUnreachable } from './vitals/service-unreachable.ts';
import { unexpectedReboot } from './vitals/unexpected-reboot.ts';
import { volumeFilling } from './vitals/volume-filling.ts';
import { workloadDown } from './vitals/workload-down.ts';

export const VITAL_RULES: readonly Rule[] = [
  networkVolumeDead,
  nodeUnderPressure,
  memoryKills,
  volumeFilling,
  linkFlaps,
  unexpectedReboot,
  diskFailing,
  workloadDown,
  loadBalancerAddress,
  serviceUnreachable,
];
