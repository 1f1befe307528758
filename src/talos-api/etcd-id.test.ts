import { expect, it } from 'vitest';
import { formatEtcdMemberId } from './etcd-id.ts';

it('member ids are formatted as Talos formats them', () => {
  expect(formatEtcdMemberId(0x12345n)).toBe('0000000000012345');
  expect(formatEtcdMemberId(2n ** 64n - 1n)).toBe('ffffffffffffffff');
});
