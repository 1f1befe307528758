import { expect, test } from 'vitest';
import { load, places, spoiled } from '../../../test/support/cluster-file.ts';
import type { Finding } from '../finding.ts';

/** Adds these keys to the last node, and returns the findings. */
async function lintAll(keys: string): Promise<readonly Finding[]> {
  return (await load(spoiled(['w-1: { role: worker', `w-1: { ${keys}, role: worker`]))).findings;
}

/** Like `lintAll`, but omits the notice that every USB drive gets. */
async function lintNode(keys: string): Promise<readonly Finding[]> {
  return (await lintAll(keys)).filter(({ rule }) => rule !== 'usb-behind-disk');
}

function rules(findings: readonly Finding[]): readonly string[] {
  return findings.map(({ severity, rule }) => `${severity} ${rule}`);
}

test('a USB drive that boots first and does not halt an installed machine gets a warning that names the version skew', async () => {
  const removed = 'image: { kernelArgs: [-talos.halt_if_installed] }';

  const findings = await lintNode(`boot: { primary: usb }, ${removed}`);
  expect(places(findings)).toEqual(['warning boot-through-media 14:27']);
  expect(findings[0]?.message).toContain('every reboot uses it');
  expect(findings[0]?.message).toContain('after the next upgrade it will boot a different Talos');

  const older = await lintNode(`boot: { primary: usb, media: { talos: v1.13.2 } }, ${removed}`);
  expect(older[0]?.message).toContain('it boots Talos v1.13.2 although v1.13.9 is on the disk');

  expect(await lintNode('boot: { primary: usb }')).toEqual([]);
  expect(await lintNode(`boot: { primary: disk, backup: usb }, ${removed}`)).toEqual([]);
});

test('a USB drive may have a different patch release, but an older minor is a notice', async () => {
  expect(await lintNode('boot: { primary: usb, media: { talos: v1.13.4 } }')).toEqual([]);
  expect(rules(await lintNode('boot: { primary: usb, media: { talos: v1.12.4 } }'))).toEqual([
    'notice boot-media-older',
  ]);
  expect(rules(await lintNode('boot: { primary: pxe, server: "http://10.0.4.2", media: { talos: v1.13.4 } }'))).toEqual(
    ['warning boot-media-unused'],
  );
});

test.each([
  ['primary: pxe, backup: usb', 'notice boot-without-server'],
  ['primary: usb, backup: usb', 'warning boot-backup-same'],
  ['primary: redfish', 'notice boot-without-bmc'],
])('the boot policy {%s} gives %s', async (policy, expected) => {
  expect(rules(await lintNode(`boot: { ${policy} }`))).toEqual([expected]);
});

test('`persistent` requires network boot', async () => {
  const server = 'server: "http://10.0.4.2:8080"';

  expect(rules(await lintNode(`boot: { primary: pxe, persistent: true, ${server} }`))).toEqual([]);
  for (const policy of ['primary: usb, persistent: true', 'persistent: true'])
    expect(rules(await lintNode(`boot: { ${policy} }`))).toEqual(['error boot-persistent-medium']);
});

test('`primary`, `backup` and `server` are loaded into the model, and invalid values are errors', async () => {
  const { cluster } = await load(
    spoiled([
      'w-1: { role: worker',
      'w-1: { boot: { primary: usb, backup: pxe, server: "http://10.0.4.2:8080/" }, role: worker',
    ]),
  );
  expect(cluster?.nodes.at(-1)?.boot).toEqual({ primary: 'usb', backup: 'pxe', server: 'http://10.0.4.2:8080' });

  expect(rules(await lintNode('boot: { primary: floppy }'))).toEqual(['error invalid-value']);
  expect(rules(await lintNode('boot: { server: 10.0.4.2 }'))).toEqual(['error invalid-value']);
});

test('USB boot on a VM is a notice', async () => {
  expect(rules(await lintNode('boot: { primary: usb }, proxmox: { vmid: 300 }'))).toContain('notice boot-usb-on-vm');
});

test("the hint for a missing boot server names Ichor's own, and leaves no flag without its value", async () => {
  const [finding] = await lintNode('boot: { primary: pxe }');

  expect(finding?.hint).toMatch(/`ichor serve netboot`.*--server URL`/);
});
