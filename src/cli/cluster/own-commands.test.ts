import { describe, expect, it } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { wantedIp } from '../../spec/model.ts';
import { nodesNamedIn, refuseUnsafeTalosctlCommand } from './own-commands.ts';

describe('a talosctl command that has an Ichor equivalent', () => {
  it.each([
    [['reboot'], '`ichor reboot cp-1`'],
    [['-n', '10.0.4.102', 'reset', '--graceful=false'], '`ichor reset NODE`'],
    [['--context=home', 'upgrade', '--image', 'x'], '`ichor apply`'],
    [['--endpoints', 'reboot', 'bootstrap'], '`ichor apply`'],
  ])('is refused in %j, and the hint names the equivalent', (args, instead) => {
    expect(() => refuseUnsafeTalosctlCommand('cp-1', args)).toThrowError(
      expect.objectContaining({ code: 'refused', hint: expect.stringContaining(instead) }),
    );
  });

  it.each([[['version']], [['service', 'reboot']], [['-n', 'reset', 'version']], [[]]])(
    'is not detected in %j',
    (args) => {
      expect(() => refuseUnsafeTalosctlCommand('cp-1', args)).not.toThrow();
    },
  );
});

it.each([
  ['-n ADDRESS get links', ['w-1']],
  ['get links --nodes=cp-1,ADDRESS', ['cp-1', 'w-1']],
  ['-nADDRESS version', ['w-1']],
  ['-e ADDRESS -n 192.0.2.1 version', []],
])('`%s` targets the nodes %j', (words, names) => {
  const cluster = smallCluster({ controlPlanes: 1, workers: 1 });
  const args = words.replace('ADDRESS', cluster.nodes.map(wantedIp).at(-1) ?? '').split(' ');

  expect(nodesNamedIn(args, cluster).map(({ node }) => node)).toEqual(names);
});
