import { describe, expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import type { Identity, NodeSpec } from '../../spec/model.ts';
import { compareIdentity } from './identity.ts';

function node(identity: Identity): NodeSpec {
  const [first] = smallCluster({ controlPlanes: 1, nodes: { 'cp-1': { identity } } }).nodes;
  if (first === undefined) throw new Error('no node');
  return first;
}

const machine = {
  macs: ['00:23:24:00:00:01', '00:23:24:00:00:02'],
  uuid: '4c4c4544-0000-1000-8000-000000000001',
  serial: 'ABC123',
};

describe('compareIdentity', () => {
  test.each([
    ['one of its MACs', { macs: ['00:23:24:00:00:02'] }],
    ['a MAC in capitals', { macs: ['00:23:24:00:00:02'.toUpperCase()] }],
    ['one MAC of several', { macs: ['00:23:24:00:00:01', '00:23:24:99:99:99'] }],
    ['its UUID in capitals', { macs: [], uuid: machine.uuid.toUpperCase() }],
    ['its serial number', { macs: [], serial: 'ABC123' }],
    ['all its identifiers', { macs: ['00:23:24:00:00:01'], uuid: machine.uuid, serial: 'ABC123' }],
  ])('recognises a machine by %s', (_, identity) => {
    expect(compareIdentity(node(identity), machine).kind).toBe('same');
  });

  test.each([
    ['a placeholder serial number', { macs: [], serial: 'Default string' }, { serial: 'Default string' }],
    [
      'a placeholder UUID',
      { macs: [], uuid: '03000200-0400-0500-0006-000700080009' },
      { uuid: '03000200-0400-0500-0006-000700080009' },
    ],
    ['the MAC of a dock', { macs: ['00:50:b6:01:02:03'] }, { macs: ['00:50:b6:01:02:03'] }],
  ])('%s proves nothing', (_, identity, seen) => {
    expect(compareIdentity(node(identity), { ...machine, ...seen }).kind).toBe('unknown');
  });

  test.each([
    ['another MAC', { macs: ['00:23:24:00:00:03'] }],
    ['a matching MAC but another UUID', { macs: ['00:23:24:00:00:01'], uuid: '4c4c4544-0000-1000-8000-000000000002' }],
    ['another serial number', { macs: [], serial: 'XYZ' }],
  ])('rules out a machine with %s', (_, identity) => {
    expect(compareIdentity(node(identity), machine)).toMatchObject({
      kind: 'other',
      why: expect.stringContaining('the file says'),
    });
  });

  test('returns `unknown` if the file has no identifier for the machine', () => {
    expect(compareIdentity(node({ macs: [], vmid: 301 }), machine).kind).toBe('unknown');
  });
});
