/** What `plan`, `status` and `rebuild` say must concern this cluster, now. */
import { expect, test } from 'vitest';
import { operatorShell } from '../../support/operator-shell.ts';
import { sleep } from '../../../src/base/system.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { NEXT_TALOS } from '../../support/next-release.ts';

const file = (talos: string, rest = '', cni = 'flannel'): string => `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], cni: ${cni} }
scheduling: true
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
${rest}`;

async function booted(text: string) {
  const shell = await operatorShell(text);
  await sleep(shell.simulation.clock, 120_000);
  return shell;
}

test.each([
  ['v1.14.7', undefined],
  ['v1.13.99', 'does not know Talos v1.13.99'],
  [NEXT_TALOS, `has no upgrade notes for Talos ${NEXT_TALOS}`],
])('the first plan for Talos %s', async (talos, notice) => {
  const { ichor } = await booted(file(talos));

  expect(/this version of Ichor (.*? Talos v[\d.]*\d)/.exec(await ichor('plan', 2))?.[1]).toBe(notice);
});

test.each([
  ['eno7', true],
  ['bond0', true],
  ['"eno7 eth+"', false],
  ['"!eno7"', false],
  ['tailscale0', false],
])("Cilium's `devices: %s` stops the install: %s", async (devices, stops) => {
  const { ichor, edit, simulation } = await booted(file('v1.14.1', '', 'cilium'));
  await edit('cilium', `{ cilium: { values: { devices: ${devices} } } }`);

  const said = await (stops ? ichor('apply --yes', 4) : ichor('plan', 2));

  expect(said.includes('would find no network interface')).toBe(stops);
  expect(simulation.inspect()[0]?.stage).toBe('maintenance');
});

test('a cluster with a VIP from a patch', async () => {
  const vip = '{ apiVersion: v1alpha1, kind: Layer2VIPConfig, name: 10.0.4.10, link: eth0 }';
  const { ichor, edit } = await booted(file('v1.13.0', `patches: [${vip}]`));
  await ichor('apply --yes');

  expect(await ichor('status')).toContain('VIP');
  expect(await ichor('image urls cp-1')).toBe(await ichor('image urls --node cp-1'));

  await edit('v1.13.0', 'v1.14.1');
  expect(await ichor('rebuild --dry-run', 2)).not.toContain('etcd 3.7 requires');

  await edit('v1.14.1', 'v1.13.0');
  await edit('v1.36.3', 'v1.36.4');
  await edit('patches: [', 'patches: [{ cluster: { coreDNS: { disabled: true } } }, ');
  expect(await ichor('plan', 2)).toContain('update kube-proxy and the other Talos manifests');

  await edit('flannel', 'calico');
  expect(await ichor('plan', 4)).toContain('error:');
});

test('after a rebuild to the next minor, a new VM and bare metal have the same defaults', async () => {
  const proxmox = 'url: "https://10.0.4.2:8006", token: { env: T }, node: atlas, vmid: 301, memory: 8GiB, disk: 64GiB';
  const vm = `  w-1: { role: worker, platform: nocloud, address: 10.0.4.102, install: { disk: { type: virtio } }, proxmox: { ${proxmox} } }`;
  const { ichor, edit } = await booted(file('v1.13.9', vm));
  await ichor('apply --yes');
  await edit('v1.13.9', 'v1.14.7');

  await ichor('rebuild --yes --confirm destroy:home/system-disks');

  expect(await ichor('plan')).not.toContain('unlike-the-cluster');
});

test("an endpoint on a control plane's address is tried at its own port", async () => {
  const inside = await operatorWorld(file('v1.14.7'));
  await inside.apply();
  const text = file('v1.14.7').replace(
    'https://10.0.4.101:6443',
    '{ url: "https://10.0.4.101:8443", outside: a proxy }',
  );
  const world = await operatorWorld(text, { inside });

  // Outside a run, the new endpoint is only a pending change.
  const { conditions } = await world.using((one) => one.status(new AbortController().signal, { isDuringRun: true }));

  expect(conditions.find(({ name }) => name === 'endpoint')).toMatchObject({
    state: expect.not.stringMatching(/succeeded|skipped/),
    message: expect.stringContaining('8443'),
  });
});
