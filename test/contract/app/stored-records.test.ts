/** Today's readers understand each record, mark and note as Ichor 0.8.0 has written it, and the records that came later. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readFailedTests } from '../../../src/health/pod-probe/failure-record.ts';
import { readAppliedManifests } from '../../../src/kubernetes/addons/applied-manifests.ts';
import { readInventory } from '../../../src/kubernetes/addons/inventory.ts';
import { resumeBudget, suspendedBudgets } from '../../../src/kubernetes/drain/suspend.ts';
import { areManifestsDue } from '../../../src/kubernetes/due-manifests.ts';
import { readMigration } from '../../../src/kubernetes/flannel.ts';
import { dueCommands, GATES_DUE } from '../../../src/kubernetes/gates/due-gates.ts';
import { parseGrubFallback } from '../../../src/kubernetes/grub-fallback.ts';
import { installerRecordOf } from '../../../src/kubernetes/installer-record.ts';
import { parsePreviousAddress } from '../../../src/kubernetes/moved-node.ts';
import { pausedGitOps } from '../../../src/kubernetes/pause-gitops.ts';
import { RECORDS } from '../../../src/kubernetes/records.ts';
import { restartTier } from '../../../src/kubernetes/restart-workloads.ts';
import { parseUpgradedFrom } from '../../../src/kubernetes/upgraded-from.ts';
import { startWorkloads } from '../../../src/kubernetes/volumes/stopped-workloads.ts';
import { openProbeMemory } from '../../../src/lifecycle/core/precautions/probe-note.ts';
import { wasKilledWhileRemovingMarks } from '../../../src/lifecycle/teardown/rebuild-marks.ts';
import { openDiskStateStore } from '../../../src/netboot/boot/disk-state.ts';
import { parseAftereffects } from '../../../src/observe/facts/aftereffect-record.ts';
import { keysIn, OWN_TAINTS } from '../../../src/observe/facts/node-keys.ts';
import { parseKeptFlags } from '../../../src/observe/facts/tailscale-record.ts';
import { handoverIn } from '../../../src/observe/machine-config/handover.ts';
import { rebuildScopeIn, withoutRunMarks } from '../../../src/observe/machine-config/run-marks.ts';
import { isStagedByOthers } from '../../../src/observe/machine-config/staged-mark.ts';
import { markOf, readMarks } from '../../../src/observe/observer/variable-record.ts';
import { isOwnedBy, notesOf } from '../../../src/providers/proxmox/marker.ts';
import { createFileStore } from '../../../src/store/file-store.ts';
import { serveObjects } from '../../support/stored-objects.ts';
import { type Clock } from '../../../src/base/system.ts';
import { type KubernetesNode } from '../../../src/kubernetes/port.ts';
import { readVolumeLosses } from '../../../src/kubernetes/volumes/volume-losses.ts';
import { readReverts } from '../../../src/lifecycle/core/plan/reverted-edits.ts';

const SAMPLES = 'test/fixtures/stored/0.8.0';
const { signal } = new AbortController();
const call = { signal };

const sample = (name: string): string => readFileSync(join(SAMPLES, name), 'utf8');
const RECORDS_OF_0_10 = sample('../0.10.0/records.json');
const openRecords = () => JSON.parse(sample('records.json'));

test('each record in the cluster that outlasts a step has a sample', () => {
  // `test/fixtures/sent/` has the marks of add-ons. The others have no content, and are only deleted.
  const { addon, revision, writeTest, helm, proof, probe } = RECORDS;
  const exempt: readonly object[] = [addon, revision, writeTest, helm, proof, probe];
  const samples = ['records.json', 'applied.json', 'interrupted.json'].map(sample).join('') + RECORDS_OF_0_10;

  expect(Object.values(RECORDS).filter((one) => !exempt.includes(one) && !samples.includes(`"${one.name}`))).toEqual(
    [],
  );
});

test('the annotations of a Node', async () => {
  const records = openRecords();
  const { annotations } = records['nodes//w-1'].metadata;
  const installer = 'registry.test/installer:v1.14.1';

  expect(annotations).toHaveProperty([GATES_DUE]);
  expect(await dueCommands(serveObjects(records), 'w-1', call)).toEqual(['ceph', 'backup']);
  expect(parseGrubFallback(annotations)).toEqual({
    machineId: 'm1',
    bootId: 'b1',
    installer,
    image: 'v1.13.9 abc',
    slot: 'A',
  });
  expect(installerRecordOf(annotations)).toEqual({
    image: installer,
    talos: 'v1.14.1',
    machineId: 'm1',
    writtenIn: 'b1',
  });
  expect(parsePreviousAddress(annotations)).toEqual({ address: '10.5.0.21', bootId: 'b1' });
  expect(parseUpgradedFrom(annotations)).toEqual({ talos: 'v1.13.9', schematic: 'abc' });
  expect(parseKeptFlags({ annotations, machineId: 'm1' } as KubernetesNode)).toEqual({ '--hostname': 'd1' });
  expect(keysIn(annotations[OWN_TAINTS])).toEqual(new Set(['gpu']));
  expect(parseAftereffects(annotations)).toEqual({
    bootId: 'b1',
    entries: [expect.objectContaining({ kind: 'restart-kubelet', key: 'k1', from: 'd4', to: 'd5' })],
  });
});

test('the ConfigMaps and the Secret', async () => {
  const objects = serveObjects(openRecords());
  const probes = openProbeMemory(
    { tools: { kubernetes: () => ({ objects }) }, clock: { now: () => 2_000 } as Clock },
    true,
  );
  await probes.recall?.();

  expect(probes.inherited).toEqual([{ kind: 'tested', node: 'w-1', peers: ['cp-1'], failed: [] }]);
  expect(await readFailedTests(objects, signal)).toEqual([{ node: 'w-1', what: 'resolve a name' }]);
  expect([await readMigration(objects, call), await areManifestsDue(objects, call)]).toEqual(['ichor', true]);
  expect(await readMarks(objects, signal)).toEqual([markOf('hunter2', (text) => Buffer.from(text).toString('hex'))]);
  expect(await readAppliedManifests(objects, 'cni', call)).toMatchObject([{ kind: 'ConfigMap', data: { a: 'b' } }]);
  expect(await readInventory(objects, 'cni')).toEqual({
    title: 'cilium 1.20.5',
    digest: 'd2',
    objects: [{ apiVersion: 'v1', kind: 'ConfigMap', namespace: 'shop', name: 'settings' }],
    foreign: [{ apiVersion: 'v1', kind: 'Namespace', name: 'shop' }],
    releases: [{ namespace: 'kube-system', name: 'cilium' }],
    baseline: { 'DaemonSet kube-system/cilium': 'd3' },
    proved: ['w-1'],
    isSyncDue: true,
  });
});

test('the ConfigMaps that came with 0.10.0', async () => {
  const objects = serveObjects(JSON.parse(RECORDS_OF_0_10));

  expect(await readReverts(objects, signal)).toMatchObject([
    { at: 1_000, edits: [{ node: 'w-1', settings: { p1: 'd1' } }, { target: 'd2' }] },
  ]);
  expect(await readVolumeLosses(objects, call)).toEqual({
    due: [{ claim: 'shop/db', history: 'h1', after: 1_000, isMoved: true }],
    accepted: [],
  });
});

test('what a run has suspended, paused or stopped is resumed, and what it has restarted is not restarted again', async () => {
  const records = openRecords();
  const objects = serveObjects(records);
  const restarted = records['deployments/shop/web'];
  await restartTier(objects, { tier: 'others', mark: 'r1' }, call);

  expect(records['deployments/shop/web']).toBe(restarted);
  expect(await suspendedBudgets(objects, call)).toEqual([{ namespace: 'shop', name: 'web', by: 'laptop' }]);
  expect(await pausedGitOps(objects, call)).toEqual([{ object: 'Kustomization flux-system/apps', by: 'laptop' }]);

  await resumeBudget(objects, { namespace: 'shop', name: 'web' }, call);
  await startWorkloads(objects, call);

  expect(records['poddisruptionbudgets/shop/web'].spec).toEqual({ minAvailable: 2 });
  expect(records['kustomizations/flux-system/apps'].spec).toEqual({ path: 'apps' });
  expect(records['deployments/shop/web'].spec.replicas).toBe(3);
});

test('the marks in machine configs and in the descriptions of VMs', () => {
  const { config, staged, rebuild, move, createdVm, adoptedVm } = JSON.parse(sample('marks.json'));
  const configs = (active: string, persistent: string) => ({
    active: { text: active, version: 1n, updatedMs: 0 },
    persistent: { text: persistent, version: 1n, updatedMs: 0 },
  });

  expect([rebuildScopeIn(rebuild), withoutRunMarks(rebuild)]).toEqual(['node', config]);
  expect(handoverIn(configs(move, config))).toEqual({ from: '10.5.0.21', to: '10.5.0.22', isOffline: true });
  expect(isStagedByOthers(configs(config, staged))).toBe(false);
  expect([createdVm, adoptedVm].map((text) => isOwnedBy({ cluster: 'lab', node: 'w-1' }, text))).toEqual([true, true]);
  expect([notesOf(createdVm, 'iso'), notesOf(adoptedVm, 'uuid')]).toEqual([['local:iso/talos.iso'], ['u1']]);
});

test('the records of a boot server, and the note of a rebuild', async () => {
  const store = createFileStore(join(SAMPLES, 'notes'));
  const boots = await openDiskStateStore({
    journal: store.journal,
    cluster: { name: 'lab', id: 'c1' },
    now: () => 2_000,
  });

  expect([boots.stateOf('w-1'), boots.isOrdered('cp-1'), boots.wipeCount('cp-1')]).toEqual(['installed', true, 1]);
  expect(boots.starts().get('w-1')).toEqual({ address: '10.5.0.21', time: 1_000 });
  expect(boots.singleBootOf('cp-1')).toEqual({ state: 'from-network', until: 9_000, isTaken: false });
  expect(await wasKilledWhileRemovingMarks(store.notes('lab'), 'w-1')).toBe(true);
});
