import { powerStateOf } from '../../../providers/power/port.ts';
import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';

export const poweredOff: Rule = {
  id: 'powered-off',
  part: 'machine',
  title: 'The node is powered off',
  why: 'Its BMC, plug or hypervisor says so. `ichor apply` leaves metal off that was installed before, since it may be off for a reason.',
  remedy: 'Run `ichor power on NODE`.',
  find: onAnyNode(
    ({ reached, facts: { power, virtualMachine } }) =>
      reached.kind === 'unreachable' && {
        evidence: [
          ...(power !== undefined && powerStateOf(power).state === 'off'
            ? [`${powerStateOf(power).by} reports it as off`]
            : []),
          ...(virtualMachine?.kind === 'there' && !virtualMachine.isRunning
            ? [`VM ${virtualMachine.vmid} is stopped`]
            : []),
        ],
      },
  ),
};
