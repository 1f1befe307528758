import { joinWithAnd } from '../../../base/node-names.ts';
import { inspect, type Remedy } from '../../remedy.ts';
import { defineRule, type Detection } from '../../rule.ts';

const PIN =
  'Pin the address in the Service, with the annotation `lbipam.cilium.io/ips` or `metallb.io/loadBalancerIPs`, or update what points to it.';

export const loadBalancerAddress = defineRule({
  id: 'load-balancer-address',
  component: 'services',
  severity: 'warning',
  reads: ['vitals'],
  needs: ['loadBalancers'],
  title: "A LoadBalancer's address has changed or been lost",
  why: 'An address pool has changed, or the Service was created again. DNS records and port forwards still point to the old address. Only `ichor watch` detects this.',
  remedy: `Check that an address pool still contains the old address. ${PIN}`,
  find: ({ loadBalancers }) =>
    loadBalancers.map(({ name, addresses, former, since }): Detection => {
      const isLost = addresses.length === 0;

      return {
        subject: name,
        message: `The LoadBalancer ${name} has ${isLost ? 'lost its' : 'another'} address`,
        evidence: [`it had ${joinWithAnd(former)}${isLost ? '' : `, and now has ${joinWithAnd(addresses)}`}`],
        remedy: isLost ? restore(name) : undefined,
        since,
      };
    }),
});

function restore(service: string): Remedy {
  const [namespace = '', name = ''] = service.split('/');

  return [
    'Correct the address pool so that it has the address again, and check that the controller which assigns addresses is running. ',
    inspect('kubectl -n', namespace, 'describe', `service/${name}`),
    ' shows its events.',
  ];
}
