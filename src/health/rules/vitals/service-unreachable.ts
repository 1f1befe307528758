import { SHOW_URL_LABEL } from '../../../kubernetes/records.ts';
import { defineRule } from '../../rule.ts';

export const serviceUnreachable = defineRule({
  id: 'service-unreachable',
  component: 'services',
  severity: 'warning',
  reads: ['vitals'],
  needs: ['silentServices'],
  normalDuring: ['boot', 'run'],
  title: 'A Service no longer accepts connections from outside the cluster',
  why: `Its address is no longer announced, a policy or firewall blocks it, or it selects no pod. \`ichor watch\` tries this once a minute for each Service with the label \`${SHOW_URL_LABEL}\`.`,
  remedy:
    "Check that the address is still announced, by an L2 policy or by BGP. Then compare the Service's selector and ports with its pods, and look for a new NetworkPolicy.",
  find: ({ silentServices }) =>
    silentServices.map(({ name, address, since }) => ({
      subject: name,
      message: `The Service ${name} no longer accepts connections`,
      evidence: [`${address} accepted connections from \`ichor watch\` before`],
      since,
    })),
});
