/** A newcomer's first commands, on machines that wait in maintenance mode. */
import { expect } from 'vitest';
import { parse } from 'yaml';
import { addressOf, macOf, SITE, VM } from '../cluster/site.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { partitionsOn, WITH_VM } from '../lab/vm.ts';

export const onboarding: Scenario = {
  name: 'vm-discover',
  title: 'init --discover writes the file and secrets for a container and a machine with disks, and add finds a third',
  on: { ...WITH_VM, isBlank: true, talos: '1.13.9' },
  isRealOnly: true,
  minutes: 40,
  async run(lab) {
    const site = lab.file;
    lab.removeFiles('cluster.yaml', 'secrets.yaml', 'talosconfig', 'kubeconfig');

    await lab.ichor(
      `init --discover --subnet ${SITE.subnet} --yes --machines 2 --name lab --vip ${SITE.vip} --kubernetes ${site.kubernetes}`,
    );
    await lab.renewCredentials();
    await lab.machines.start('w-1');
    await lab.ichor('add w-1');

    const { 'worker-1': vm, ...containers } = lab.file.nodes;
    expect(vm).toMatchObject({
      address: addressOf(VM.name),
      mac: macOf(VM.name),
      install: { disk: VM.systemDisk.link },
    });
    expect(lab.file.network).toMatchObject({ gateway: SITE.gateway, nameservers: SITE.nameservers });
    expect.soft((await lab.ichor('check --live')).text).not.toContain('warning');

    // This network has no way out, so the file gets its mirrors, time server and factory.
    lab.edit((file) => {
      const { image, patches } = site.nodes[VM.name] ?? {};
      Object.assign(file, { patches: site.patches, nodes: { ...containers, [VM.name]: { ...vm, image, patches } } });
      Object.assign(file.network, { timeservers: [SITE.gateway] });
    });
    await lab.bringUp();

    expect(await partitionsOn(lab, VM.systemDisk)).toHaveProperty('EPHEMERAL');
    expect(await partitionsOn(lab, VM.dataDisk)).toEqual({});
  },
};

export const secondHand: Scenario = {
  name: 'single-second-hand',
  title:
    'a used machine is installed only with time and after consent, and its boot media is reported until it is removed',
  on: { controlPlanes: 0, workers: 0, hasVm: true, isBlank: true },
  isRealOnly: true,
  makesFaults: true,
  minutes: 40,
  async run(lab) {
    const nft = (command: string): Promise<string> => lab.real.output('nft', command);
    await nft(
      'add table ip no_ntp; add chain ip no_ntp incoming { type filter hook input priority 0; }; add rule ip no_ntp incoming udp dport 123 drop',
    );
    await lab.real.vm.makeSecondHand();
    await lab.machines.start(VM.name);
    await initWithoutTime(lab);
    const windows = await partitionsOn(lab, VM.systemDisk, 'maintenance');
    const consent = /--confirm erase:[\w/-]+/.exec((await lab.ichor('plan', 2)).text)?.[0];

    expect((await lab.ichor('check --live')).text).toContain('[no-time]');
    expect((await lab.ichor(`apply --yes ${consent}`, 4)).text).toContain(`no time from ${SITE.gateway}`);

    // The plan cannot judge another server, so the machine asks it.
    const file = lab.file;
    lab.edit(({ network }) => (network['timeservers'] = [SITE.registry.address]));
    expect((await lab.ichor(`apply --yes ${consent}`, 4)).text).toContain(`no time from ${SITE.registry.address}`);

    lab.write(file);
    await nft('delete table ip no_ntp');
    await lab.eventually(async () => expect((await lab.ichor('check --live')).text).not.toContain('[no-time]'));
    expect((await lab.ichor('apply --yes', 4)).text).toContain('Windows');
    expect(await partitionsOn(lab, VM.systemDisk, 'maintenance')).toEqual(windows);

    const { text } = await lab.ichor(`apply --yes ${consent} --output text`);

    expect(await partitionsOn(lab, VM.systemDisk)).not.toHaveProperty('Basic data partition');
    expect.soft(text).toContain('[boot-medium-attached]');
    expect.soft((await lab.start('doctor').ended).text).toContain('holds TALOS_V1_14_1');

    await lab.real.vm.removeStick();
    await lab.eventually(async () => expect((await lab.ichor('status')).text).not.toContain('still attached'));
  },
};

/** `init` must propose the disk that the site's file names. That file stays in use, since it has the mirrors and the factory. */
async function initWithoutTime(lab: Lab): Promise<void> {
  const init = `init --discover --subnet ${SITE.subnet} --yes --machines 1`;
  await lab.eventually(async () => expect((await lab.ichor(`${init} --print`, 4)).text).toContain('gets no time'));

  const { text } = await lab.ichor(`${init} --used-disks found.yaml`);

  expect(text).toContain('erases Windows');
  expect(parse(lab.readFile('found.yaml')).nodes['cp-1'].install).toEqual(lab.file.nodes[VM.name]?.['install']);
}
