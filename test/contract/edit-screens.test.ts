/** What the plan and the run print for ordinary edits of a running cluster. */
import { expect, test } from 'vitest';
import { sleep } from '../../src/base/system.ts';
import { document } from '../support/checked.ts';
import { FILE } from '../support/edited-cluster.ts';
import { operatorShell } from '../support/operator-shell.ts';

const NEWEST = FILE.replace('v1.12.11', 'v1.14.7').replace('v1.33.6', 'v1.36.3');

async function running(text: string) {
  const shell = await operatorShell(text);
  await sleep(shell.simulation.clock, 120_000);
  await shell.ichor('apply --yes');
  return shell;
}

test('a plan can be reviewed, its run is brief, and a node that is off has no estimate', async () => {
  const { ichor, edit, simulation } = await running(`${NEWEST}patches: []\n`);
  const oidc = '{ oidc-issuer-url: "https://id.example", oidc-client-id: lab, oidc-username-claim: email }';
  const rules = [1, 2, 3, 4, 5].map((number) =>
    document(
      'NetworkRuleConfig',
      `name: service-${number}, portSelector: { ports: [800${number}], protocol: tcp }, ingress: [{ subnet: 10.0.4.0/24 }]`,
    ),
  );
  await edit('patches: [', `patches: [${rules.join(', ')}, { cluster: { apiServer: { extraArgs: ${oidc} } } }`);

  const said = await ichor('apply --yes --confirm interrupt:cp-1');

  const [plan = '', run = ''] = said.split(/About \d+ minutes/);
  expect(plan).toMatch(/jwt: \[\] -> .*https:\/\/id\.example/);
  for (const text of ['audiences: [lab]', 'claim: email', 'ports: [8005]', 'subnet: 10.0.4.0/24'])
    expect(plan).toContain(text);
  expect(run).toContain('change the network: 5 settings');
  expect(run).not.toMatch(/NetworkRuleConfig|id\.example/);

  simulation.power('w-1', 'off');
  await sleep(simulation.clock, 120_000);
  await edit('patches: [', 'patches: [{ machine: { sysctls: { vm.swappiness: "1" } } }, ');

  const later = await ichor('plan', 2);
  expect(later).toContain('w-1 wait for it to answer, then apply what has changed in the file');
  expect(later).toMatch(/About \d+ seconds, plus the wait for w-1\./);
});

test('the error for a lost Secure Boot line, and its advice, are printed once', async () => {
  const signed = ', image: { secureboot: true }';
  const { ichor, edit } = await running(FILE.replace(/ {2}w-1.*\n/, '').replace('S11 } }', `S11 } }${signed}`));
  await edit(signed, '');
  await edit('v1.12.11', 'v1.13.9');

  for (const command of ['plan', 'apply --yes --confirm reboot:cp-1']) {
    const said = await ichor(command, 4);
    expect(said.match(/enforces Secure Boot|secureboot: true/g), said).toHaveLength(2);
  }
});

test('a smaller disk than the VM has is reported, and is no drift', async () => {
  const proxmox = 'url: "https://10.0.4.2:8006", token: { env: T }, node: atlas, vmid: 301, memory: 8GiB, disk: 64GiB';
  const vm = `  w-1: { role: worker, platform: nocloud, address: 10.0.4.21, install: { disk: { type: virtio } }, proxmox: { ${proxmox} } }\n`;
  const { ichor, edit } = await running(FILE.replace(/ {2}w-1.*\n/, vm));
  await edit('64GiB', '32GiB');

  expect(await ichor('plan')).toContain('the 32 GiB of `proxmox.disk` are not in effect');
});
