import { describe, expect, it } from 'vitest';
import { macOf, smallCluster } from '../../../test/support/small-cluster.ts';
import { findNode } from './config-source.ts';

const address = '10.0.4.250';
const cluster = smallCluster({
  controlPlanes: 1,
  workers: 3,
  nodes: {
    'w-2': { identity: { macs: [macOf(152)], uuid: 'AAAA' } },
    'w-3': { identity: { macs: [macOf(151)], serial: 'S3' } },
  },
});

describe('matching a machine to a node', () => {
  it('uses the reported MAC, or else the MAC that the request came from', () => {
    expect(findNode(cluster, { address, mac: macOf(101) })).toEqual({ kind: 'node', node: 'cp-1', macs: [macOf(101)] });
    expect(findNode(cluster, { address, mac: '02:00:00:00:00:01', neighbour: macOf(101) })).toMatchObject({
      node: 'cp-1',
    });
  });

  it('prefers the reported MAC, so that a request from a different NIC can be detected', () => {
    expect(findNode(cluster, { address, mac: macOf(101), neighbour: macOf(151) })).toMatchObject({ node: 'cp-1' });
  });

  it('requires every identifier in the cluster file to match', () => {
    expect(findNode(cluster, { address, mac: macOf(152), uuid: 'aaaa' })).toMatchObject({ node: 'w-2' });
    expect(findNode(cluster, { address, mac: macOf(152), uuid: 'bbbb' })).toMatchObject({ kind: 'none' });
    expect(findNode(cluster, { address })).toMatchObject({ kind: 'none' });
  });

  it('fails if two nodes match', () => {
    expect(findNode(cluster, { address, mac: macOf(151), serial: 'S3' })).toEqual({
      kind: 'none',
      why: 'w-1 and w-3 both match this machine',
    });
  });
});
