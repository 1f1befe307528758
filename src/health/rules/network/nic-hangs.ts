import { thenApply } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { lastQuotedLines, logOf, onNodes } from '../../search.ts';

/** The hang comes with load, and the node can be asked only in between. */
const RECENT_MS = 24 * 3_600_000;

export const nicHangs: Rule = {
  id: 'nic-hangs',
  component: 'link',
  severity: 'warning',
  reads: ['logs'],
  title: 'The network card has hung within the last day',
  why: "The card stops sending until its driver resets it, so the node drops off the network. Intel's I219 (e1000e) is known to do that with segmentation offload.",
  settings: ['EthernetConfig.features'],
  remedy: [
    'Set `tx-tcp-segmentation: false` and `tx-tcp6-segmentation: false` under `features` in an EthernetConfig patch for that link',
    thenApply(),
    '. If it hangs again, update the BIOS and turn off ASPM there, or use another card.',
  ],
  texts: { assumed: ['Detected Hardware Unit Hang', 'NETDEV WATCHDOG … timed out'] },
  find: onNodes((node, _, matches) => ({
    evidence: lastQuotedLines(logOf(node, 'kernel', RECENT_MS).filter(matches)),
  })),
};
