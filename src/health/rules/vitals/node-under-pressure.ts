import { isTrue } from '../../../kubernetes/port.ts';
import { inspect } from '../../remedy.ts';
import { defineRule, type Detection } from '../../rule.ts';
import { isUp, nodeObjectOf } from '../../search.ts';
import type { Pressure } from '../../vitals/vitals.ts';

/** The five-minute average reaches half of a new level after three and a half minutes, so a burst stays below it. */
const SUSTAINED: Readonly<Record<'memory' | 'io', Pressure>> = {
  memory: { lastMinute: 20, lastFiveMinutes: 10 },
  io: { lastMinute: 80, lastFiveMinutes: 40 },
};
const BUILD_UP_MS = 60_000;

const SHOW_CGROUPS = inspect('ichor talosctl NODE -- cgroups --preset psi');
const MEMORY_REMEDY = [
  SHOW_CGROUPS,
  ' shows which pods are stalled. Move a large pod to another node, raise a memory limit that a pod keeps hitting, or add memory.',
];
const IO_REMEDY = [
  SHOW_CGROUPS,
  ' shows which pods are stalled. Stop or move the pod that writes most, or give it a disk of its own. If the load is light, the disk may be failing.',
];

export const nodeUnderPressure = defineRule({
  id: 'node-under-pressure',
  component: 'machine',
  severity: 'warning',
  reads: ['vitals'],
  vitals: ['pressure'],
  uses: ['nodeObjects'],
  title: 'The node has been stalled on memory or I/O for minutes',
  why: 'An overloaded node stays Ready for a long time while its pods time out. It may then freeze, or kill pods.',
  remedy: MEMORY_REMEDY,
  find: ({ nodes, nodeObjects, at }) =>
    nodes.filter(isUp).flatMap((node): readonly Detection[] => {
      const { conditions = [] } = nodeObjects.find(({ name }) => name === nodeObjectOf(node)) ?? {};
      const { pressure } = node.vitals ?? {};
      const memory = [
        ...stalls(pressure?.memory, SUSTAINED.memory, 'tasks waited for memory'),
        ...(isTrue(conditions, 'MemoryPressure') ? ['the Node has MemoryPressure'] : []),
      ];
      const io = stalls(pressure?.io, SUSTAINED.io, 'tasks waited for I/O');
      const found = [
        { subject: 'memory', message: 'The node is short of memory', evidence: memory, remedy: MEMORY_REMEDY },
        // A node that thrashes reads its programs from disk again and again.
        {
          subject: 'io',
          message: 'The node is waiting for its disks',
          evidence: memory.length > 0 ? [] : io,
          remedy: IO_REMEDY,
        },
      ];

      return found
        .filter(({ evidence }) => evidence.length > 0)
        .map((one) => ({ ...one, node: node.name, since: at - BUILD_UP_MS }));
    }),
});

function stalls(measured: Pressure | undefined, limit: Pressure, what: string): readonly string[] {
  if (
    measured === undefined ||
    measured.lastMinute < limit.lastMinute ||
    measured.lastFiveMinutes < limit.lastFiveMinutes
  )
    return [];

  return [`${what} during ${Math.round(measured.lastMinute)}% of the last minute`];
}
