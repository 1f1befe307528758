import type { Rule } from '../../rule.ts';
import { ipsOf, onNodes } from '../../search.ts';
import { conditional, inspect } from '../../remedy.ts';
import { staleAddressLines } from './address-changed.ts';
import { pendingOn } from '../../pending-edits.ts';
import { THE_FILE } from '../../file-terms.ts';

export const addressMissing: Rule = {
  id: 'address-missing',
  component: 'link',
  severity: 'warning',
  reads: ['node-state'],
  fails: 'run',
  title: 'The node does not have the address that the cluster file specifies',
  why: 'Its config is for a link that is down or missing, or was never applied. The DHCP server may also have ignored the reservation.',
  settings: [],
  remedy: [inspect('ichor plan'), ' shows the difference, and ', conditional('ichor apply'), ' changes the address.'],
  find: onNodes((node, evidence) => {
    const { findings, pending } = evidence;
    if (staleAddressLines(node, evidence).length > 0) return false;

    const { address } = node.wanted;
    if (address === undefined || node.addresses === undefined || ipsOf(node).includes(address)) return false;

    const lease = findings.find((one) => one.rule === 'reservation-differs' && one.node === node.name);
    if (lease?.hint !== undefined) return { evidence: [lease.message], remedy: lease.hint, normalDuring: ['run'] };

    // If the running config lacks the address, the change has just not been applied yet, so only warn.
    const isConfigured = node.config?.links.some(({ addresses }) =>
      addresses.some((one) => one.startsWith(`${address}/`)),
    );
    const isPending = pendingOn(pending, node.name).settings.some(
      ({ effect, to, content }) => effect?.kind === 'network' && `${to} ${content?.to}`.includes(`${address}/`),
    );
    if (isConfigured === false && isPending) return false;

    return {
      ...(isConfigured === true
        ? {
            severity: 'error',
            mayPass: true,
            remedy: [
              `Check \`link\` in ${THE_FILE}, and the cable. `,
              inspect('ichor discover'),
              ' lists the links of the machine.',
            ],
          }
        : { normalDuring: ['run'] }),
      evidence: [`it should have ${address}, but has ${ipsOf(node).join(', ')}`],
    };
  }),
};
