import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { REMEMBERED_MS } from '../../vitals/history.ts';
import { unexpectedRestartOf } from '../../vitals/restarts.ts';

export const unexpectedReboot: Rule = {
  id: 'unexpected-reboot',
  component: 'machine',
  severity: 'warning',
  reads: ['vitals'],
  vitals: ['kernel'],
  title: 'The node has restarted without shutting down',
  why: 'It lost power, overheated or was reset, or its kernel crashed. Talos keeps no log of the previous boot.',
  remedy:
    'If nobody cut its power, check the cooling, and test or replace the power supply and the memory. The BMC or hypervisor may have recorded the reason. To catch a kernel crash, send the kernel log to a server with a KmsgLogConfig document.',
  find: onNodes((node, { at }) => {
    const restart = unexpectedRestartOf(node);
    if (restart === undefined || at - restart.at >= REMEMBERED_MS) return false;

    const time = `${new Date(restart.at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

    return {
      // Each restart is a fault of its own.
      subject: `boot ${node.facts.bootId?.slice(0, 8) ?? time}`,
      evidence: [`it came back at ${time}, and ${restart.sign}`],
      // What changed while the node was away is not why it went down.
      since: node.vitals?.restart?.after ?? restart.at,
    };
  }),
};
