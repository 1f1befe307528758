/** Every hint for one reinstall names the same commands, and they work. */
import { expect, test } from 'vitest';
import { operatorShell } from '../../../support/operator-shell.ts';

const PLAIN = '# plain';
const ENCRYPTED = 'volumes: { STATE: { encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } } }';

/** Only `subject` has the settings that the tests edit. */
function fileOf(subject: 'cp-1' | 'w-1', volumes: string): string {
  const node = (name: string, role: string, host: number): string => `
  ${name}:
    role: ${role}
    address: 10.0.4.${host}
    mac: "aa:bb:cc:00:00:${host}"
    install: { disk: { serial: ${name === subject ? 'OLD' : 'OTHER'} } }
    ${name === subject ? volumes : ''}`;

  return `ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.13.9
kubernetes: v1.34.3
secrets: secrets.yaml
scheduling: true
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
boot: { primary: usb }
nodes:${node('cp-1', 'controlplane', 11)}${subject === 'w-1' ? node('w-1', 'worker', 21) : ''}
`;
}

function wipingCommandsIn(screen: string): readonly string[] {
  const commands = [...screen.matchAll(/`ichor ((?:rebuild --node|reset) [^`]*)`/g)].map(([, words = '']) => words);

  return [...new Set(commands)];
}

test.each([
  ['w-1', 'another install disk', 'serial: OLD', 'serial: NEW'],
  ['w-1', 'an encrypted STATE', PLAIN, ENCRYPTED],
  ['w-1', 'a plain STATE', ENCRYPTED, PLAIN],
  ['cp-1', 'another install disk', 'serial: OLD', 'serial: NEW'],
  ['cp-1', 'an encrypted STATE', PLAIN, ENCRYPTED],
] as const)('%s gets %s by the commands in the plan', async (node, _, from, to) => {
  const { ichor, edit } = await operatorShell(fileOf(node, from === ENCRYPTED ? from : PLAIN), {}, (machine) => ({
    ...machine,
    disks: machine.disks.flatMap((disk) =>
      disk.serial === 'OLD' ? [disk, { ...disk, name: 'sdz', serial: 'NEW', wwid: 'new', links: [] }] : disk,
    ),
  }));
  await ichor('secrets encrypt secrets.yaml');
  await ichor('apply --yes');
  await edit(from, to);
  const isMoved = from === 'serial: OLD';

  const advised = wipingCommandsIn(await ichor('plan', isMoved ? 2 : 4));

  expect(advised).toHaveLength(1);
  if (isMoved && node === 'w-1') expect(wipingCommandsIn(await ichor('rebuild --node w-1', 4))).toEqual(advised);
  if (node === 'cp-1')
    expect(wipingCommandsIn(await ichor(`rebuild --node cp-1${isMoved ? ' --wipe-disk' : ''}`, 4))).toEqual(advised);

  const [, backup] = node === 'cp-1' ? (/Saved (\S+)/.exec(await ichor('backup')) ?? []) : [];
  const [, consents] =
    /run the command again with `?(--yes --confirm [^ `]+[^ `.])/.exec(await ichor(`${advised[0]}`, 4)) ?? [];
  await ichor(`${advised[0]} ${consents}`);
  if (backup !== undefined) await ichor(`restore ${backup} --yes`);

  expect(await ichor('plan')).toContain('Nothing to do');
});
