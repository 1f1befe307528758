/** Three clusters go through a second year. The tests type the commands of the guides, with the consents that the plans print. */
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { filesOf } from '../../../src/sim/machine/files.ts';
import type { Simulation } from '../../../src/sim/simulation.ts';
import { example } from '../../support/example-world.ts';
import { disk, INIT, machine, site } from '../../support/onboarding-site.ts';
import { operatorShell } from '../../support/operator-shell.ts';

type Ichor = (words: string, code?: number) => Promise<string>;

const NEXT_TALOS = 'v1.14.7';
/** Its service waits for this document, and the boot waits for the service. */
const WITH_EXTENSION = {
  image: { 'extensions+': ['nut-client'] },
  patches: [
    {
      apiVersion: 'v1alpha1',
      kind: 'ExtensionServiceConfig',
      name: 'nut-client',
      configFiles: [
        { content: 'MONITOR ups@nas 1 monitor of-the-test secondary', mountPath: '/usr/local/etc/nut/upsmon.conf' },
      ],
    },
  ],
};

/** Reads the plan, and runs it with the consents that it asks for. */
async function carryOut(ichor: Ichor, command = 'apply'): Promise<string> {
  const plan = await ichor(command === 'apply' ? 'plan' : `${command} --dry-run`, 2);
  const consents = new Set([...plan.matchAll(/--confirm ([a-z]+:[\w,:/-]+)/g)].map(([flag]) => flag));
  return ichor([command, '--yes', ...consents].join(' '));
}

async function expectSettled(ichor: Ichor, simulation: Simulation): Promise<void> {
  await ichor('plan');
  await ichor('status');
  expect(new Set(simulation.inspect().map(({ talos }) => talos))).toEqual(new Set([NEXT_TALOS]));
}

function hasFile(simulation: Simulation, name: string, path: string): boolean {
  const { run, ...view } = simulation.view(name);
  return run !== undefined && filesOf({ ...view, run }).has(path);
}

test('the cluster of init', { timeout: 300_000 }, async () => {
  const disks = (number: number) => [
    disk('sda', 256, { serial: `S${number}` }),
    ...['A', 'B', 'C'].map((letter) =>
      disk(`sd${{ A: 'b', B: 'c', C: 'd' }[letter]}`, 900, { serial: `${letter}${number}`, rotational: true }),
    ),
  ];
  const { ichor, edit, simulation, wait } = await site(
    ...[51, 52, 53].map((one) => machine(one, { disks: disks(one) })),
  );
  const onNode = (values: object): void =>
    edit(({ nodes }) =>
      Object.assign(Object.values(nodes).find((node) => node['address'] === '10.0.4.52') ?? {}, values),
    );
  const volumes = (size: string, serial: string) => ({
    volumes: { data: { size, disk: { serial: 'A52' } }, media: { size: '50GB', disk: { serial } } },
  });
  await ichor(`${INIT} 3 --vip 10.0.4.10`);
  onNode(volumes('20GB', 'B52'));
  await ichor('apply --yes');
  simulation.fault('m52', { kind: 'file', path: '/var/mnt/data/kept' });

  edit((file) => (file.talos = NEXT_TALOS));
  await carryOut(ichor);

  onNode(WITH_EXTENSION);
  await carryOut(ichor);

  onNode(volumes('40GB', 'B52'));
  const [, reboot = ''] = /Next: .*ichor (reboot [\w-]+)/.exec(await carryOut(ichor)) ?? [];
  await carryOut(ichor, reboot);
  expect(await ichor('status --verbose')).toMatch(/u-data +ready +40.0 GB/);

  simulation.power('m52', 'off');
  simulation.fault('m52', { kind: 'disk-missing', disk: 'sdc' });
  simulation.power('m52', 'on');
  await wait(600_000);
  expect(await ichor('status', 3)).toContain('u-media');

  onNode(volumes('40GB', 'C52'));
  await carryOut(ichor);

  const rebuild = `${reboot.replace('reboot', 'rebuild --node')} --wipe-disk`;
  expect(await ichor(`${rebuild} --dry-run`, 4)).toContain('set `boot: { primary: usb }`');
  onNode({ boot: { primary: 'usb' } });
  const said = await carryOut(ichor, rebuild);

  expect(said).toContain('the boot media has Talos v1.13.9');
  await expectSettled(ichor, simulation);
  expect(hasFile(simulation, 'm52', '/var/mnt/data/kept')).toBe(true);
});

/** The example with the test's bundle, and a function that edits it as data. */
async function shellOf(name: string) {
  let text = stringify({ ...parse(example(name).text), secrets: 'secrets.yaml' });
  const shell = await operatorShell(text);
  const edit = async (change: (file: ReturnType<typeof parse>) => unknown): Promise<void> => {
    const before = text;
    const file = parse(text);
    change(file);
    text = stringify(file);
    await shell.edit(before, text);
  };

  return { ...shell, edit };
}

test('setup 0, whose USB drive keeps the Talos of the first day', { timeout: 600_000 }, async () => {
  const { ichor, edit, simulation } = await shellOf('0-bare-metal-and-vms');
  await ichor('apply --yes');
  simulation.fault('lancer', { kind: 'file', path: '/var/local/kept' });

  await edit((file) => (file.talos = NEXT_TALOS));
  expect(await ichor('plan', 2)).toContain('after the upgrade, you need to update the USB drive');
  await carryOut(ichor);

  await edit(({ nodes }) => Object.assign(nodes.acebase, WITH_EXTENSION));
  await carryOut(ichor);

  const said = await carryOut(ichor, 'rebuild --node acebase --wipe-disk');

  expect(said).toContain('the boot media has Talos v1.13.0');
  await expectSettled(ichor, simulation);
  expect(hasFile(simulation, 'lancer', '/var/local/kept')).toBe(true);
});

test('setup 1, whose three volumes fill its only disk', { timeout: 300_000 }, async () => {
  const { ichor, edit, simulation } = await shellOf('1-ryzen');
  const name = 'talos-192-168-1-194';
  const file = '/var/mnt/local-path-provisioner/kept';
  const resize = (size: string) => edit(({ nodes }) => (nodes[name].volumes['blockfile-scratch'].size = size));
  await ichor('apply --yes');
  simulation.fault(name, { kind: 'file', path: file });

  await edit((all) => (all.talos = NEXT_TALOS));
  await carryOut(ichor);

  await edit(({ nodes }) => Object.assign(nodes[name], WITH_EXTENSION));
  await carryOut(ichor);

  await resize('600GB');
  expect(await ichor('plan', 4)).toMatch(
    /cannot grow .* between it and u-local-path-provisioner.* restore the previous size/,
  );

  await resize('500GB');

  await expectSettled(ichor, simulation);
  expect(hasFile(simulation, name, file)).toBe(true);
});
