/** An Ichor meets a Talos that came after it. */
import { resolve } from 'node:path';
import { expect } from 'vitest';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { buildProgramBefore } from '../../support/other-releases.ts';
import { VM } from '../cluster/site.ts';
import { configOf, expectHealthy } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { runningImage, WITH_VM } from '../lab/vm.ts';

const NEW_KIND = { apiVersion: 'v1alpha1', kind: 'SysctlConfig', params: { 'net.ipv4.tcp_keepalive_time': '4321' } };

export const nextTalos: Scenario = {
  name: 'vm-next-talos',
  title: 'a build whose tables end at 1.13 upgrades to 1.14, sends a kind that 1.13 lacks, and imports the cluster',
  on: { ...WITH_VM, talos: '1.13.9' },
  isRealOnly: true,
  minutes: 50,
  async run(lab) {
    await lab.withProgram(await buildProgramBefore('1.14', resolve('dist/before-1.14')), async () => {
      await upgradeWithNewKind(lab);
      await refuseUnknownKey(lab);
      await importAgain(lab);
    });
  },
};

async function upgradeWithNewKind(lab: Lab): Promise<void> {
  // A container has no installer: it is started with the other version.
  await lab.machines.stop('cp-1');
  await lab.machines.start('cp-1', '1.14.1');
  await lab.eventually(() => expectHealthy(lab), 600_000);
  lab.edit((file) => {
    file.talos = 'v1.14.1';
    file.patches.push(NEW_KIND);
  });

  const { text } = await lab.ichor('plan', 2);
  await lab.ichor('apply --yes --confirm send:SysctlConfig,interrupt:cp-1');

  expect(text.match(/no upgrade notes for Talos/g)).toHaveLength(1);
  expect(text).not.toContain('4321');
  expect((await runningImage(lab)).talos).toBe('v1.14.1');
  expect(await configOf(lab, 'cp-1')).toContain('kind: SysctlConfig');
  expect(await lab.witness.readFile(VM.name, '/proc/sys/net/ipv4/tcp_keepalive_time')).toContain('4321');
  expect((await lab.ichor('plan')).text).toContain('Nothing to do');
}

async function refuseUnknownKey(lab: Lab): Promise<void> {
  const sound = lab.file;
  lab.edit((file) => file.patches.push({ ...NEW_KIND, invented: 'unshown-value' }));

  const { text } = await lab.ichor('apply --yes --confirm send:SysctlConfig,interrupt:cp-1', 3);

  expect(text).toMatch(/refuses the config change[^]*invented/);
  expect(text).not.toContain('unshown-value');
  for (const node of lab.nodes) expect(await configOf(lab, node)).not.toContain('invented');
  lab.write(sound);
}

async function importAgain(lab: Lab): Promise<void> {
  const { identity, recipient } = await generateIdentity();
  lab.writeFile('home/.config/sops/age/keys.txt', identity);
  await lab.ichor('talosconfig --to given-talosconfig');

  await lab.ichor(`import cluster --talosconfig given-talosconfig --to imported.yaml --age ${recipient}`);

  expect(lab.readFile('imported.yaml')).toContain('SysctlConfig');
  expect((await lab.ichor('plan -f imported.yaml')).text).toContain('Nothing to do');
}
