import { writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { homeCluster } from '../../../test/support/home-cluster.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

async function run(keys: string, ...args: string[]) {
  const node = `  box: { role: worker, address: 10.0.4.130, ${keys} }\n`;
  writeFileSync(folder.path('cluster.yaml'), homeCluster({ controlPlanes: 1, more: node }));
  const { code, stdout, stderr } = await folder.run(args);
  expect(code, stderr).toBe(0);
  return args[0] === 'runbook' ? stdout : `${stdout} ${stderr}`.replaceAll(/\s+/g, ' ');
}

const METAL = 'mac: "00:23:24:00:00:30", install: { disk: { serial: S30 } }';

test("a server's runbook has its details, its notes and the steps to reach maintenance mode", async () => {
  const keys = `${METAL}, boot: { primary: usb, backup: pxe, server: "http://10.0.4.2:8080" },
    power: { redfish: { address: 10.0.9.20, credentials: { username: admin, password: { env: BMC } } }, manual: { bootMenu: F11 }, offTime: 30s },
    notes: { description: Dell R630, location: "basement, rack 2", firmware: ["AC recovery: on", "photos in docs/bios"], spareMedia: red USB drive in the drawer, lastDrill: "2026-03-01" }`;

  await expect(await run(keys, 'runbook', 'box')).toMatchFileSnapshot('../../../test/golden/runbook.md');
});

test("a VM's runbook links to its console, and mentions no firmware or USB drive", async () => {
  const vm = 'url: "https://atlas:8006", token: { env: T }, node: atlas, vmid: 330, memory: 4GiB, disk: 32GiB';
  const page = await run(`platform: nocloud, proxmox: { ${vm} }`, 'runbook', 'box');

  expect(page).toContain('https://atlas:8006/?console=kvm&novnc=1&vmid=330&node=atlas');
  expect(page).toContain('`ichor rebuild --node box` gives the VM a new system disk');
  expect(page).not.toMatch(/Firmware settings|USB/);
});

test('the runbook of a sole control plane warns that it holds the only copy of etcd, and ends with a restore', async () => {
  const page = await run(METAL, 'runbook', 'cp-1');

  expect(page).toMatch(/only copy of etcd[^]*`ichor restore`/);
  expect(page).not.toContain('--node cp-1` waits');
});

test('markup in notes is escaped, and credentials are stripped from the console URL', async () => {
  const notes = 'notes: { location: "a | b\\n# <img src=x> [l](u)", firmware: ["1. first"] }';
  const page = await run(`${METAL}, ${notes}, power: { console: "https://me:hunter2@kvm.lan/" }`, 'runbook', 'box');

  expect(page).toContain(String.raw`| Location | a \| b \# \<img src=x\> \[l\](u) |`);
  expect(page).toContain(String.raw`- 1\. first`);
  expect(page).toContain('`https://kvm.lan/`');
});

test.each(['', ', image: { kernelArgs: [-talos.halt_if_installed] }'])(
  'check and the runbook say that a USB drive must follow the disk in the boot order%s',
  async (image) => {
    for (const args of [['check'], ['runbook', 'box']])
      expect(await run(`${METAL}, boot: { primary: usb }${image}`, ...args)).toContain(
        'only if it comes after the disk in the boot order',
      );
  },
);

test("the runbook says that a boot order in the notes may differ from Ichor's", async () => {
  const page = await run(`${METAL}, boot: { primary: usb }, notes: { firmware: [USB first] }`, 'runbook', 'box');

  expect(page).toContain('Recommended boot order: disk, then USB. If a note below gives a different order');
});

test.each([
  ['', 'network, then disk'],
  [', boot: { primary: usb, backup: pxe }', 'network, then disk, then USB'],
  [', boot: { primary: http }', 'network (HTTP), then disk'],
])('the runbook and `image explain` print the order that `power.netboot` declares%s', async (boot, order) => {
  const keys = `${METAL}, power: { netboot: true }${boot}`;

  const page = await run(keys, 'runbook', 'box');

  expect(page).toContain(`Boot order: ${order}\n`);
  expect(page).toContain(`restore the boot order (${order})`);
  expect(await run(keys, 'image', 'explain', '--node', 'box')).toContain(`firmware order: ${order}, as`);
});

test.each([
  ['shelly', true],
  ['tasmota', true],
  ['shelly', false],
])('the firmware settings follow `%s.acRestore: %s`', async (plug, acRestore) => {
  const power = `power: { wol: true, ${plug}: { address: 10.0.9.5, acRestore: ${acRestore} } }`;

  const page = await run(`${METAL}, ${power}`, 'runbook', 'box');

  expect(page.includes('- Power on automatically after a power outage')).toBe(acRestore);
});
