/** The output of `ichor check` for a cluster file with many mistakes: one run for each file, a test for each mistake. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runInProcess } from '../../../test/support/cli-in-process.ts';
import type { Finding } from '../../spec/finding.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-check-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Returns the findings as `severity rule node`, followed by the message and hint. */
async function check(text: string): Promise<readonly string[]> {
  writeFileSync(join(folder, 'cluster.yaml'), text);
  const { code, stdout } = await runInProcess(['check', '--output', 'json'], folder);
  const { ok, findings }: { readonly ok: boolean; readonly findings: readonly Finding[] } = JSON.parse(stdout);
  expect([code, ok]).toEqual([1, false]);

  return findings.map(
    ({ severity, rule, node, message, hint }) => `${severity} ${rule} ${node ?? '-'}: ${message} ${hint ?? ''}`,
  );
}

const node = (name: string, last: number, more: string): string =>
  `  ${name}: { role: ${name.startsWith('cp') ? 'controlplane' : 'worker'}, address: 10.0.4.${last}, mac: "00:23:24:00:00:${last - 100}", ${more} }`;
const disk = 'install: { disk: { type: nvme } }';
const PLAIN = '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba';

describe('a cluster file for Talos 1.13', () => {
  let findings: readonly string[] = [];
  beforeAll(async () => {
    findings = await check(`ichor: 1
name: lab
endpoint: { url: "https://nuc.example.ts.net:6443", outside: haproxy on nuc }
talos: v1.13.9
kubernetes: v1.36.3
packages: [open-iscsi]
network:
  subnet: 10.0.4.0/24
  gateway: 10.0.4.1
  nameservers: [100.100.100.100, 1.1.1.1]
  kubeSpan: true
  discovery: false
  cni: none
  kubeProxy: false
  kubePrism: false
nodes:
${[
  node('cp-1', 111, disk),
  node('cp-2', 112, `${disk}, patches: [{ cluster: { etcd: { extraArgs: { quota-backend-bytes: "8589934592" } } } }]`),
  node('cp-3', 113, disk),
  node('w-1', 121, `${disk}, link: eth0, image: { extensions: [qemu-guest-agent, amdgpu-firmware, nvidia] }`),
  node(
    'w-2',
    122,
    `${disk}, boot: { primary: usb }, image: { kernelArgs: [-talos.halt_if_installed, "talos.config=http://10.0.4.2/w-2.yaml"] }`,
  ),
  node(
    'w-3',
    123,
    `${disk}, platform: nocloud, image: { installer: "factory.talos.dev/metal-installer/${PLAIN}:v1.13.9" }`,
  ),
  node(
    'w-4',
    124,
    `${disk}, image: { extensions: [nvidia-open-gpu-kernel-modules-production, nvidia-container-toolkit-lts] }`,
  ),
  node('w-5', 125, `${disk}, proxmox: { vmid: 300, memory: 4GiB, balloon: 8GiB, ipconfig0: "ip=10.0.4.125/24" }`),
].join('\n')}
patches:
  - machine: { kubelet: { extraConfig: { evictionHard: { memory.available: 512Mi } } } }
  - machine: { network: { hostname: other } }
  - machine:
      install: { extraKernelArgs: [quiet], extensions: [{ image: "ghcr.io/siderolabs/tailscale:1.94.1" }] }
      files: [{ path: /var/lib/extensions/enabled_extensions, op: create, content: x }]
  - machine: { network: { interfaces: [{ interface: enp9s0, vip: { ip: 10.0.4.99 } }] } }
  - { apiVersion: v1alpha1, kind: LinkConfig, name: enp8s0, mtu: 1400 }
  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: ["TS_ROUTES=10.0.3.4/28"] }
  - apiVersion: v1alpha1
    kind: UserVolumeConfig
    name: more
    provisioning: { diskSelector: { match: "disk.dev_path == '/dev/nvme1n1'" }, minSize: 10GB }
`);
  });

  it.each([
    ['a VIP on a link without an address', /^warning link-without-address cp-1: .*enp9s0 .*VIP/],
    ['an incomplete list of eviction limits', /^warning eviction-incomplete .*nodefs\.available/],
    ['an endpoint that resolves only on a tailnet', /^warning endpoint-on-tailnet /],
    ["a tailnet's name server listed first", /^warning magic-dns-first /],
    ['etcd arguments that differ', /^warning etcd-args-differ .*"8589934592" on cp-2/],
    ['a volume on a disk chosen by its name', /^notice volume-disk-by-name .*ichor discover/],
    ['an MTU on a link that loses its DHCP', /^notice link-without-address cp-1: .*enp8s0 .*MTU/],
    ['a route with host bits', /^error host-bits .*10\.0\.3\.0\/28/],
    ['a CNI that replaces kube-proxy while KubePrism is off', /^warning kubeprism-off .*localhost:7445/],
    ['a balloon above the memory', /^error vm-balloon w-5: .*`memory`/],
    ['KubeSpan without discovery', /^error kubespan-without-discovery /],
    ['a file without effect', /^warning file-without-effect /],
    ['a link that is chosen by its name', /^notice link-pinned-by-name .*`mac`/],
    ['the guest agent on metal', /^warning extension-wrong-platform w-1: qemu-guest-agent /],
    ['the old name of an extension', /^notice extension-renamed w-1: amdgpu-firmware .*amdgpu/],
    ['a partial extension name', /^error extension-unknown w-1: nvidia .*nvidia-open-gpu-kernel-modules/],
    ['an installer for another platform', /^warning platform-mismatch w-3: /],
    ['a USB drive that every reboot goes through', /^warning boot-through-media w-2: /],
    ['packages', /^error unknown-key .*`packages` .*iscsi-tools/],
    ['extensions in the install section', /^warning install-extensions-ignored .*`image: \{extensions/],
    ['network settings of Proxmox', /^error unknown-key .*`ipconfig0`.*metal.*nocloud/],
    ['two NVIDIA driver branches', /^error nvidia-branch w-4: /],
    ['a link that most likely does not exist', /^warning link-name-unlikely w-1: .*eth0 /],
    ['a second host name', /^error hostname-in-patch /],
    ['a machine config over HTTP', /^warning config-over-http w-2: .*`ichor serve config`/],
    ['kernel arguments in the install section', /^error kernel-args-ignored .*`image: \{kernelArgs/],
  ])('%s', (_what, expected) => {
    expect(findings).toContainEqual(expect.stringMatching(expected));
  });
});

describe('a cluster file for Talos 1.12', () => {
  let findings: readonly string[] = [];
  beforeAll(async () => {
    findings = await check(`ichor: 1
name: lab
endpoint: https://10.0.4.99
talos: v1.12.2
patches: [{ apiVersion: v1alpha1, kind: RegistryMirrorConfig, name: ghcr.io, endpoints: [{ url: "https://m.example" }] }]
kubernetes: v1.34.1
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
${[
  node('cp-1', 111, 'install: { device: /dev/disk/by-label/TALOS_INSTALL }'),
  node('w-1', 121, `${disk}, links: [{ mac: "00:23:24:00:00:21", dhcp: true }]`),
  node('w-2', 122, `${disk}, proxmox: { vmid: 300, token: "root@pam!x=0123-secret", agent: true, memory: 512MiB }`),
  node(
    'w-3',
    123,
    `${disk}, image: { extensions: [nvidia-container-toolkit-lts, nfs-utils, tailscale], kernelArgs: ["amdgpu.gttsize=131072", "ttm.pages_limit=31457280", "-pti"] }`,
  ),
  node('w-4', 124, `${disk}, image: { installer: "factory.talos.dev/metal-installer/${PLAIN}:v1.12.1" }`),
  node(
    'w-5',
    125,
    `${disk}, patches: [{ machine: { network: { interfaces: [{ deviceSelector: { physical: true }, addresses: [10.0.4.125/9] }] } } }]`,
  ),
  node(
    'w-6',
    126,
    `${disk}, patches: [{ machine: { kubelet: { extraArgs: { node-labels: "!node.kubernetes.io/exclude-from-external-load-balancers" } } } }]`,
  ),
  node('w-7', 127, `${disk}, platform: nocloud, hardware: [qemu], proxmox: { vmid: 307, agent: false }`),
].join('\n')}
`);
  });

  it.each([
    ['an installer of another version', /^error installer-tag-differs w-4: .*v1\.12\.1/],
    ['a Talos release with a serious fault', /^warning talos-known-bad .*v1\.12\.2.*v1\.13\.0/],
    ['extensions that conflict', /^error extension-conflict w-3: nfs-utils .*nvidia/],
    [
      'a node network that contains the service range',
      /^warning ranges-overlap .*`w-5` 10\.0\.0\.0\/9 .*10\.96\.0\.0\/12/,
    ],
    ['an attempt to delete a label with an exclamation mark', /^error argument-refused w-6: .*\{\$patch: delete\}/],
    ['an extension without its service config', /^error extension-not-configured w-3: tailscale /],
    ['two sizes of GPU memory', /^warning gtt-sizes-differ w-3: .*128 GiB .*120 GiB/],
    ['a guest agent that the image does not have', /^warning guest-agent w-2: /],
    ['a guest agent without its device', /^error guest-agent w-7: /],
    ['a plaintext token', /^error secret-as-text w-2: /],
    ['an endpoint without a port', /^warning endpoint-without-port .*https:\/\/10\.0\.4\.99:6443/],
    ['an endpoint where nothing answers', /^warning endpoint-host-unknown .*`network\.vip: 10\.0\.4\.99`/],
    ['DHCP beside a static address', /^warning static-beside-dhcp w-1: /],
    ['the removal of a kernel argument that Talos needs to boot', /^error kernel-arg-enforced w-3: -pti/],
    ['an install disk by its label', /^notice install-disk-by-label cp-1: .*TALOS_INSTALL/],
  ])('%s', (_what, expected) => {
    expect(findings).toContainEqual(expect.stringMatching(expected));
  });

  it('the token is not shown', () => {
    expect(findings.join('\n')).not.toContain('0123-secret');
  });
});

describe('a file with a tailnet and volumes', () => {
  let findings: readonly string[] = [];
  beforeAll(async () => {
    const soon = new Date(Date.now() + 5 * 24 * 3_600_000).toISOString().slice(0, 10);
    findings = await check(`ichor: 1
name: lab
endpoint: https://100.64.4.111:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 100.64.4.0/24, gateway: 100.64.4.1 }
nodes:
  cp-1: { role: controlplane, address: 100.64.4.111, mac: "00:23:24:00:00:11", ${disk} }
  w-1:
    role: worker
    address: 100.64.4.121
    mac: "00:23:24:00:00:21"
    install: { disk: { type: virtio } }
    proxmox: { disk: 64GiB }
    volumes: { data: { size: 10GiB, disk: { type: virtio } } }
features:
  tailscale: { authKey: { env: TS }, authOnce: false, expires: "${soon}", nodes: [w-1] }
patches:
  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: nut-client, environment: [A=1] }
`);
  });

  it.each([
    ['a LAN in the range of tailnets', /lan-in-cgnat .*--netfilter-mode=nodivert/],
    ['a service config without its extension', /^warning service-config-without-extension .* nut-client/],
    ['a key that every reboot needs', /^warning ts-auth-once /],
    ['EPHEMERAL without a maximum beside a volume', /^error ephemeral-takes-all w-1: /],
  ])('%s', (_what, expected) => {
    expect(findings).toContainEqual(expect.stringMatching(expected));
  });
});

it('a Talos that is too old gets each hop with its Kubernetes range and the installer of each node', async () => {
  const findings = await check(`
ichor: 1
name: home
endpoint: https://10.0.4.111:6443
talos: v1.9.5
kubernetes: v1.32.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
${node('cp-1', 111, disk)}
${node('w-1', 121, `${disk}, image: { extensions: [iscsi-tools] }`)}
`);

  const lines = findings.find((text) => text.includes('talos-too-old'))?.split(/\n +/);

  const upgrade = 'talosctl upgrade --nodes ADDRESS --image factory.talos.dev/metal-installer';
  const withIscsi = 'c9078f9419961640c712a8bf2bb9174933dfcf1da383fd8ea2b7dc21493f8bac';
  expect(lines?.slice(1, -2)).toEqual([
    'v1.10.9, which supports Kubernetes 1.28 to 1.33',
    `cp-1: ${upgrade}/${PLAIN}:v1.10.9`,
    `w-1: ${upgrade}/${withIscsi}:v1.10.9`,
    'v1.11.6, which supports Kubernetes 1.29 to 1.34',
    `cp-1: ${upgrade}/${PLAIN}:v1.11.6`,
    `w-1: ${upgrade}/${withIscsi}:v1.11.6`,
  ]);
});
