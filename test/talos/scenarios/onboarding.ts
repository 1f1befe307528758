/** A newcomer's first commands, on machines that wait in maintenance mode. */
import { expect } from 'vitest';
import { addressOf, macOf, SITE, VM } from '../cluster/site.ts';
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
