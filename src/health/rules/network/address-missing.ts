import type { Rule } from '../../rule.ts';
import { ipsOf, onNodes } from '../../search.ts';

export const addressMissing: Rule = {
  id: 'address-missing',
  part: 'link',
  severity: 'warning',
  reads: ['node-state'],
  fails: 'run',
  title: 'The node does not have the address that the file gives it',
  why: 'Its config is for a link that is down or missing, or was never applied.',
  remedy: '`ichor plan` shows the difference, and `ichor apply` moves the node.',
  find: onNodes((node) => {
    const { address } = node.wanted;
    if (address === undefined || node.addresses === undefined || ipsOf(node).includes(address)) return false;
    // Without the address in its running config, the node only waits for `ichor apply`.
    const isConfigured = node.config?.links.some(({ addresses }) =>
      addresses.some((one) => one.startsWith(`${address}/`)),
    );
    return {
      ...(isConfigured === true
        ? {
            severity: 'error',
            mayPass: true,
            remedy: 'Check `link` in the file, and the cable. `ichor discover` lists the links of the machine.',
          }
        : { normalDuring: ['run'] }),
      evidence: [`the file says ${address}; the node has ${ipsOf(node).join(', ')}`],
    };
  }),
};
