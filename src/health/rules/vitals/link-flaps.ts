import { counted } from '../../../base/plural.ts';
import { inspect } from '../../remedy.ts';
import type { Detection, Rule } from '../../rule.ts';
import { isUp } from '../../search.ts';
import { recentEventsOf } from '../../vitals/kernel-events.ts';

/** A link may go down once or twice while a boot sets up a bond or an MTU, or while a switch restarts. */
const FLAPS = 3;

export const linkFlaps: Rule = {
  id: 'link-flaps',
  component: 'link',
  severity: 'warning',
  reads: ['vitals'],
  vitals: ['kernel'],
  title: 'A link keeps going down',
  why: 'The cable, switch port or network card is failing, or Energy Efficient Ethernet is dropping the link. Each drop stalls etcd and network volumes.',
  remedy: [
    'Replace the cable, and try another switch port. If the link still drops, turn off Energy Efficient Ethernet on that port. ',
    inspect('ichor talosctl NODE -- dmesg'),
    ' shows each drop.',
  ],
  find: ({ nodes, at }) =>
    nodes.filter(isUp).flatMap((node) => {
      const byLink = Map.groupBy(recentEventsOf(node, ['link-down', 'carrier-lost'], at), ({ subject }) => subject);

      return [...byLink].flatMap(([link, events]): readonly Detection[] => {
        // Talos and the driver both report a drop, but Talos misses short ones, and not every driver reports any.
        const [drops = []] = [...Map.groupBy(events, ({ kind }) => kind).values()].toSorted(
          (left, right) => right.length - left.length,
        );
        if (drops.length < FLAPS) return [];

        const evidence = [`it went down at least ${counted(drops.length, 'time')} within the last hour`];

        return [
          {
            node: node.name,
            subject: link,
            message: `The link ${link} keeps going down`,
            evidence,
            since: drops[0]?.at,
          },
        ];
      });
    }),
};
