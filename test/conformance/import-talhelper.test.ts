/** Imports of talhelper projects: they load, they render, and every difference from what talhelper makes has its reason. */
import { describe, expect, it } from 'vitest';
import { differencesOf, importProject, projectNames } from '../support/talhelper-import.ts';

/** Differences that change what a machine does; all others mean the same. */
const CHANGES: Readonly<Record<string, readonly string[]>> = {
  // `hardware: [qemu]` sorts the extensions: another id for the same image.
  habits: ['v1alpha1 machine.install.image'],
  'newest-talos': [
    'KubeEtcdEncryptionConfig config.resources[0].providers[0].secretbox.keys[0].name',
    'VolumeConfig/EPHEMERAL ',
    'SecurityProfileConfig ',
  ],
  variables: ['HostnameConfig hostname'],
  'own-words': ['WatchdogTimerConfig device'],
};

const MANAGED = projectNames().filter((name) => name !== 'too-old');

describe.each(MANAGED)('the talhelper project %s', (name) => {
  it('renders to what talhelper makes of it, but for what is listed', async () => {
    const project = await importProject(name);

    const differences = differencesOf(project);

    expect(differences.filter(({ reason }) => reason.startsWith('not explained'))).toEqual([]);
    const changes = new Set(
      differences.filter(({ isSameMeaning }) => !isSameMeaning).map(({ document, path }) => `${document} ${path}`),
    );
    expect([...changes]).toEqual(CHANGES[name] ?? []);
  });
});

it('imports a project of a Talos that is too old, which is then refused by name', async () => {
  const { cluster, findings, imported } = await importProject('too-old');

  expect(cluster?.talos).toBe('v1.9.5');
  expect(findings.find(({ rule }) => rule === 'talos-too-old')?.hint).toContain('talosctl');
  expect(imported.notes.map(({ place }) => place)).toContain('talconfig.yaml: talosVersion');
});

it('renders what clusters that run have: no such habit is an error', async () => {
  const { findings, cluster } = await importProject('habits');

  expect(cluster).toBeDefined();
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(findings.map(({ rule }) => rule)).toEqual(
    expect.arrayContaining([
      'install-disk-by-name',
      'link-name-unlikely',
      'link-without-address',
      'static-beside-dhcp',
      'label-refused',
      'nvidia-pair',
      'gtt-sizes-differ',
      'kernel-args-ignored',
      'link-pinned-by-name',
      'no-identity',
    ]),
  );
});

it('renders what talhelper lets pass, and says what became of it', async () => {
  const { findings, imported } = await importProject('own-words');

  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(findings.map(({ rule }) => rule)).toEqual(expect.arrayContaining(['address-is-vip', 'no-identity']));
  expect(imported.text).not.toContain('{{');
  expect(imported.notes.map(({ place, kind }) => `${kind} ${place}`)).toContain(
    'lost talconfig.yaml: nodes[0].networkInterfaces[0].routes[0].interface',
  );
});

it('says in the file’s own words what they can say', async () => {
  const { imported, cluster } = await importProject('static-links');

  expect(imported.text).toContain('vip: 10.0.4.100');
  expect(imported.text).toContain('subnet: 10.0.4.0/24');
  expect(imported.text).toContain('serial: S6Z1NX0T000001');
  expect(cluster?.nodes[0]).toMatchObject({
    address: { kind: 'static', ip: '10.0.4.11', prefix: 24 },
    gateway: '10.0.4.1',
  });
  expect(cluster?.nodes[0]?.identity.macs).toEqual(['bc:24:11:00:01:01']);
});

it('keeps how machines boot, and the schematic that boot media have for themselves', async () => {
  const { cluster } = await importProject('images');

  expect(cluster?.nodes[1]?.boot).toEqual({ primary: 'iso' });
  expect(cluster?.nodes[2]?.boot).toEqual({
    primary: 'iso',
    media: { schematic: '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba' },
  });
});

it('names patch files instead of copying them, unless they hold variables', async () => {
  expect((await importProject('patches')).imported.text).toContain('"@patches/plain.yaml"');
  // Also one that ends without a line break: a block that ends with it has none in its value, here as in Talos.
  expect((await importProject('patches')).imported.text).toContain('"@patches/global.yaml"');
  expect((await importProject('variables')).imported.text).toContain('kernel.hostname_of: "home"');
});

it.each([
  ['variables', 'nodes[0].unknownKey', 'lost'],
  ['variables', 'nodes[0].hostname', 'changed'],
  ['images', 'nodes[1].machineSpec.useUKI', 'lost'],
  ['images', 'nodes[2].imageSchematic', 'changed'],
  ['several-machines', 'nodes[1].ignoreHostname', 'check'],
  ['several-machines', 'nodes[1].filenameTmpl', 'lost'],
])('lists of %s what is not carried over as it was: %s', async (name, place, kind) => {
  const { notes } = (await importProject(name)).imported;

  expect(notes).toContainEqual(
    expect.objectContaining({ place: `talconfig.yaml: ${place}`, kind, reason: expect.stringMatching(/\w/) }),
  );
});

it('makes the same file every time', async () => {
  expect((await importProject('gpu-workers')).imported.text).toBe((await importProject('gpu-workers')).imported.text);
});
