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

describe('which node a machine is', () => {
  it('is the one that has its card, or the card through which it speaks', () => {
    expect(findNode(cluster, { address, mac: macOf(101) })).toEqual({ kind: 'node', node: 'cp-1', macs: [macOf(101)] });
    expect(findNode(cluster, { address, mac: '02:00:00:00:00:01', neighbour: macOf(101) })).toMatchObject({
      node: 'cp-1',
    });
  });

  it('is the one whose card it names, so that a foreign card behind it is noticed', () => {
    expect(findNode(cluster, { address, mac: macOf(101), neighbour: macOf(151) })).toMatchObject({ node: 'cp-1' });
  });

  it('has to agree with all that the file names', () => {
    expect(findNode(cluster, { address, mac: macOf(152), uuid: 'aaaa' })).toMatchObject({ node: 'w-2' });
    expect(findNode(cluster, { address, mac: macOf(152), uuid: 'bbbb' })).toMatchObject({ kind: 'none' });
    expect(findNode(cluster, { address })).toMatchObject({ kind: 'none' });
  });

  it('is none when two could be it', () => {
    expect(findNode(cluster, { address, mac: macOf(151), serial: 'S3' })).toEqual({
      kind: 'none',
      why: 'w-1 and w-3 both match this machine',
    });
  });
});
