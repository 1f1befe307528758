import { describe, expect, it } from 'vitest';
import { refuseOwnCommand } from './own-commands.ts';

describe('a command of talosctl that Ichor has itself', () => {
  it.each([
    [['reboot'], '`ichor reboot cp-1`'],
    [['-n', '10.0.4.102', 'reset', '--graceful=false'], '`ichor reset NODE`'],
    [['--context=home', 'upgrade', '--image', 'x'], '`ichor apply`'],
    [['--endpoints', 'reboot', 'bootstrap'], '`ichor apply`'],
  ])('is refused in %j, with what to run instead', (args, instead) => {
    expect(() => refuseOwnCommand('cp-1', args)).toThrowError(
      expect.objectContaining({ code: 'refused', hint: expect.stringContaining(instead) }),
    );
  });

  it.each([[['version']], [['service', 'reboot']], [['-n', 'reset', 'version']], [[]]])('is not seen in %j', (args) => {
    expect(() => refuseOwnCommand('cp-1', args)).not.toThrow();
  });
});
