import { expect, test } from 'vitest';
import { autoconfiguredIp } from './autoconfigured.ts';

test('a SLAAC address is derived from the MAC only if the subnet is an IPv6 /64', () => {
  expect(autoconfiguredIp('fd00:4::/64', '00:23:24:00:00:01')).toBe('fd00:4::223:24ff:fe00:1');
  expect(autoconfiguredIp('fd00:4::/56', '00:23:24:00:00:01')).toBeUndefined();
  expect(autoconfiguredIp('10.0.4.0/24', '00:23:24:00:00:01')).toBeUndefined();
});
