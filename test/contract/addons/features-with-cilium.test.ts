/** The commonest stack is what `ichor init --cni cilium` writes, with some features. Each of them must come up on it in a rehearsal. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { FEATURES } from '../../../src/catalog/features/features.ts';
import { renderTemplate } from '../../../src/spec/template.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';

const SECRET = { env: 'SECRET' };
const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';

/** The options that a feature cannot do without. */
const OPTIONS: Readonly<Record<string, object>> = {
  tailscale: { authKey: SECRET, operator: { clientId: 'k1', clientSecret: SECRET } },
  cloudflared: { token: SECRET },
  netbird: { setupKey: SECRET },
  newt: { endpoint: 'https://pangolin.example', id: 'site', secret: SECRET },
  zerotier: { network: ['8056c2e21c000001'] },
  nebula: { config: SECRET, ca: SECRET, cert: SECRET, key: SECRET },
  bird2: { config: 'protocol device {}' },
  'proxmox-csi': { url: 'https://pve.example:8006', tokenId: 'a@pve!csi', token: SECRET, storage: 'data' },
  'nut-client': { ups: 'rack@192.168.1.5', username: 'talos', password: SECRET },
  'registry-mirrors': { mirrors: { 'docker.io': ['https://mirror.example'] } },
  'log-shipping': { services: ['tcp://192.168.1.5:6051'] },
};

const ON_PROXMOX = {
  proxmox: { node: 'atlas' },
  classes: { metal: { platform: 'metal', hardware: ['qemu'], proxmox: { vmid: 301 } } },
};
const MULTIPATH = {
  patches: [{ apiVersion: 'v1alpha1', kind: 'EtcFileConfig', name: 'multipath.conf', contents: 'defaults {}' }],
};

/** The other keys of the cluster file that a feature needs. */
const KEYS: Readonly<Record<string, object>> = {
  'proxmox-csi': ON_PROXMOX,
  'qemu-guest-agent': ON_PROXMOX,
  multipath: MULTIPATH,
  trident: MULTIPATH,
  'volume-backup': { backup: { to: 's3://backups/home' } },
  'etcd-backup': { backup: { to: 's3://backups/home', recipients: [RECIPIENT] } },
};

test.each(FEATURES.map((feature) => [feature.name, feature] as const))('%s', async (name, { addon }) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());

  const vip = name === 'kube-vip' && { vip: '192.168.1.10' };
  const written = parse(renderTemplate({ name: 'home', controlPlanes: 1, workers: 0, cni: 'cilium', ...vip }));
  const needed = name === 'volume-backup' && { 'local-path': { install: true } };
  const features = { ...needed, [name]: { ...OPTIONS[name], ...(addon !== undefined && { install: true }) } };
  writeFileSync(folder.path('cluster.yaml'), stringify({ ...written, features, ...KEYS[name] }));

  const { code, stdout, stderr } = await folder.run(['rehearse', '--speed', '1000']);

  expect(code, stderr.slice(-1500)).toBe(0);
  expect(stdout).toContain('home: healthy');
});
