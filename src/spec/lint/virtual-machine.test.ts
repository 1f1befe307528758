import { describe, expect, test } from 'vitest';
import { loadCluster } from '../load.ts';
import { load, SOUND } from '../../../test/support/cluster-file.ts';
import type { Finding } from '../finding.ts';

const WHOLE = 'url: "https://atlas:8006", token: { env: T }, vmid: 300, node: atlas, memory: 8GiB, disk: 64GiB';

/** Lints the valid test cluster with an extra worker VM. */
async function lintVm(vm: string, more = 'platform: nocloud'): Promise<readonly Finding[]> {
  const text = SOUND.replace(
    /^nodes:\n/m,
    `nodes:\n  vm-1: { role: worker, address: 10.0.4.190, ${more}, proxmox: { ${vm} } }\n`,
  );
  return (await load(text)).findings;
}

const rules = (findings: readonly Finding[]): readonly string[] =>
  findings.map(({ severity, rule }) => `${severity} ${rule}`);

describe('VMs that Ichor creates', () => {
  test('a VM needs no MAC address or install disk, because Ichor knows both', async () => {
    expect(await lintVm(WHOLE)).toEqual([]);
  });

  test('one finding lists all missing keys', async () => {
    const [finding] = await lintVm('url: "https://atlas:8006", vmid: 300');

    expect(finding).toMatchObject({ severity: 'error', rule: 'vm-incomplete' });
    expect(finding?.message).toContain('`node`, `memory`, `disk`, `token`');
  });

  test('a plaintext token is an error that hides the token, and an http:// URL is rejected', async () => {
    const asText = await lintVm(WHOLE.replace('{ env: T }', '"root@pam!x=0123-secret"'));
    const inClear = await lintVm(WHOLE.replace('https:', 'http:'));

    expect(rules(asText)).toContain('error secret-as-text');
    expect(JSON.stringify(asText)).not.toContain('0123-secret');
    expect(inClear[0]?.message).toContain('https://HOST:8006');
  });

  test('the platform is checked, because a metal image does not get its address from Proxmox', async () => {
    expect(rules(await lintVm(WHOLE, 'platform: metal'))).toEqual(['warning vm-platform']);
    expect(rules(await lintVm(WHOLE, 'platform: aws'))).toContain('error vm-platform');
  });

  test('a setting that Ichor cannot apply to the VM yet is reported', async () => {
    expect(rules(await lintVm(`${WHOLE}, hostpci: ["0000:01:00"]`))).toEqual(['warning not-acted-on']);
  });
});

test.each([
  ['[a, b, c]', [301, 302, 303], 'bca', []],
  ['[a, b, c]', [300, 303, 306], 'abc', []],
  ['[a, b]', [300, 301, 302], 'aba', []],
  ['a', [300, 301, 302], 'aaa', ['vm-one-host']],
])('control planes on the hosts %s with the ids %j are created on %s', async (node, ids, hosts, found) => {
  const planes = ids.map(
    (id, index) => `  cp-${index}: { role: controlplane, address: 10.0.4.1${index}, proxmox: { vmid: ${id} } }`,
  );
  const worker = `  w: { role: worker, address: 10.0.4.20, proxmox: { vmid: 400, node: ${node === 'a' ? '[b, c]' : 'a'} } }`;
  const text = `ichor: 1\nname: a\nendpoint: https://10.0.4.10:6443\ntalos: v1.13.9\nkubernetes: v1.36.3\nnetwork: { subnet: 10.0.4.0/24 }
proxmox: { node: ${node} }\nnodes:\n${[...planes, worker].join('\n')}\n`;

  const { cluster, findings } = await loadCluster({ path: 'cluster.yaml', readFile: () => text });

  expect(
    cluster?.nodes
      .slice(0, 3)
      .map(({ proxmox }) => proxmox?.host)
      .join(''),
  ).toBe(hosts);
  expect(findings.flatMap(({ rule }) => (rule === 'vm-one-host' ? rule : []))).toEqual(found);
});

test('without an API URL, Ichor creates no VM and `check` gives only a notice, because Terraform may create it', async () => {
  const findings = await lintVm('vmid: 300, memory: 8GiB');

  expect(rules(findings)).toEqual(['notice vm-not-made']);
  expect(findings[0]?.message).toContain('does not create or change a virtual machine for vm-1');
});

test.each([
  ['cpu: kvm64', 'warning vm-cpu'],
  ['memory: 512MiB', 'error vm-memory'],
  ['memory: 4GiB, balloon: 8GiB', 'error vm-balloon'],
  ['memory: 4GiB, balloon: 2GiB', 'warning vm-balloon'],
  ['scsihw: lsi', 'warning vm-scsihw'],
])('%s: %s', async (vm, rule) => {
  expect(rules(await lintVm(`vmid: 300, ${vm}`))).toContain(rule);
});

test('Secure Boot needs UEFI', async () => {
  const secure = 'platform: nocloud, image: { secureboot: true }';

  expect(rules(await lintVm(`${WHOLE}, bios: seabios`, secure))).toContain('error vm-secureboot');
  expect(rules(await lintVm(WHOLE, secure))).not.toContain('error vm-secureboot');
});

test('selecting an NVMe disk on a VM is a warning, unless the VM has PCI passthrough', async () => {
  const found = async (vm: string, more: string): Promise<readonly string[]> =>
    rules(await lintVm(vm, `platform: nocloud, ${more}`)).filter((rule) => rule.includes('disk'));

  expect(await found('vmid: 300', 'install: { disk: nvme }')).toEqual(['warning install-disk-on-vm']);
  expect(await found('vmid: 300', 'install: { device: /dev/nvme0n1 }')).toEqual(['warning install-disk-on-vm']);
  expect(await found('vmid: 300', 'install: { disk: virtio }, volumes: { data: { size: 9GB, disk: nvme } }')).toEqual([
    'warning volume-disk-on-vm',
  ]);
  expect(await found('vmid: 300, hostpci: ["0000:01:00.0"]', 'install: { disk: nvme }')).toEqual([]);
});
