import { execFileSync, spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { noteSkip } from '../../../test/support/real.ts';
import { renderContainer, renderUnits } from './service-recipe.ts';

const recipe = {
  cluster: 'lab',
  command: ['/usr/bin/node', '/opt/ichor/bin/ichor.js', 'serve', 'netboot', '--file', 'my 100%.yaml'],
  folder: '/srv/lab',
  user: 'ops',
  home: '/home/ops',
  device: 'eth0',
  address: '10.0.4.2',
  httpPort: 8080,
  uid: 1234,
  gid: 1234,
  ageKeyFile: '/keys/age',
};

it('the units open the ports and run the command unprivileged, with arguments quoted for systemd', () => {
  const lines = renderUnits(recipe).split('\n');

  expect(lines).toContain('ExecStart=/usr/bin/node /opt/ichor/bin/ichor.js serve netboot --file "my 100%%.yaml"');
  expect(lines).toEqual(
    expect.arrayContaining([
      'User=ops',
      'WorkingDirectory=/srv/lab',
      'CapabilityBoundingSet=',
      'ListenDatagram=0.0.0.0:67',
      'BindToDevice=eth0',
      'ListenDatagram=10.0.4.2:69',
      'ListenStream=10.0.4.2:8080',
    ]),
  );
});

it('the container uses the host network, and mounts files at their host paths', () => {
  const command = renderContainer(recipe);

  for (const part of ['--network host', '--volume /opt/ichor:/opt/ichor:ro', "--file 'my 100%.yaml'"])
    expect(command).toContain(part);
  expect(command).toContain('node:26 setpriv');
  expect(command).toMatch(/--volume \/keys\/age:\/keys\/age:ro.*SOPS_AGE_KEY_FILE=\/keys\/age/s);
});

it.each([
  { folder: '/srv/lab\nExecStartPre=/bin/true' },
  { folder: '/srv/lab\\' },
  { home: '/home/a\rb' },
  { command: [...recipe.command, 'a\nEND_OF_UNIT'] },
])('text that would inject or swallow a line in a unit file is refused: %j', (changes) => {
  expect(() => renderUnits({ ...recipe, ...changes })).toThrow('cannot be written into a systemd unit');
});

const canChangeUser = process.getuid?.() === 0 && spawnSync('setpriv', ['--version']).status === 0;
if (!canChangeUser) noteSkip('the container recipe needs root and setpriv');

it.skipIf(!canChangeUser)(
  'in the container, the server runs as the user and keeps only the capability to bind low ports',
  () => {
    const words = renderContainer(recipe).split(/[\s\\]+/);
    const granted = words.flatMap((word, at) => (words[at - 1] === '--cap-add' ? `+${word.toLowerCase()}` : []));
    const start = words.slice(words.indexOf('setpriv'), words.indexOf('node'));

    const status = execFileSync('setpriv', [
      `--bounding-set=-all,${granted.join()}`,
      ...start,
      'cat',
      '/proc/self/status',
    ]);

    expect(String(status)).toMatch(/^Uid:\t1234\t1234.*^CapPrm:\t0+400\nCapEff:\t0+400$/ms);
  },
);
