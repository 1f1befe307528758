import { inspect, type Remedy } from '../../remedy.ts';
import { defineRule, type Detection } from '../../rule.ts';
import { isUp } from '../../search.ts';
import { recentKillsOf } from '../../vitals/kernel-events.ts';
import type { KernelEvent } from '../../vitals/vitals.ts';

const FREE_MEMORY =
  'Set memory requests and limits for the largest pods on NODE, move some of them to another node, or add memory.';

const TALOS_REMEDY: Remedy = [
  `${FREE_MEMORY} Talos spares pods that have a memory limit. `,
  inspect('ichor talosctl NODE -- get oomactions -o yaml'),
  ' shows what triggered each kill, and an OOMConfig document changes that trigger.',
];

const KILLERS: Readonly<Record<string, { readonly message: string; readonly remedy: Remedy }>> = {
  'talos-kill': {
    message: 'The Talos OOM controller killed pods because the node was low on memory',
    remedy: TALOS_REMEDY,
  },
  'kernel-kill': { message: 'The kernel killed processes because the node ran out of memory', remedy: FREE_MEMORY },
  'limit-kill': {
    message: 'The kernel has killed a container at its memory limit',
    remedy: "Raise the pod's memory limit, or find out why it needs more than before.",
  },
};

export const memoryKills = defineRule({
  id: 'memory-kills',
  component: 'machine',
  severity: 'warning',
  reads: ['vitals'],
  vitals: ['kernel'],
  uses: ['affectedPods'],
  title: 'Pods were killed for lack of memory within the last hour',
  why: 'The kernel kills a container at its limit, or any process when the node runs out of memory. Talos kills pods without a limit earlier, as soon as its own services wait for memory.',
  remedy: TALOS_REMEDY,
  texts: {
    talos: ['Sending SIGKILL to cgroup', 'OOM controller triggered'],
    assumed: ['invoked oom-killer', 'out of memory: Killed process'],
  },
  find: ({ nodes, at, affectedPods }) =>
    nodes.filter(isUp).flatMap((node) => {
      const nameOf = ({ subject }: KernelEvent): string => {
        const pod = affectedPods.find(({ uid }) => uid === subject);
        if (pod !== undefined) return `the pod ${pod.name}`;

        return subject === '' ? 'a process outside the pods' : `the pod with the UID ${subject}`;
      };

      return [...Map.groupBy(recentKillsOf(node, at), ({ kind }) => kind)].map(([kind, kills]): Detection => {
        const victims = [...Map.groupBy(kills.toReversed(), nameOf)].map(([name, all]) =>
          all.length === 1 ? name : `${name}, ${all.length} times`,
        );

        return { ...KILLERS[kind], node: node.name, subject: kind, evidence: victims, since: kills[0]?.at };
      });
    }),
});
