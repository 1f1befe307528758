/** A fact that is missing or unread is never a reason to destroy, and never counts as a "no". */
import { expect, test } from 'vitest';
import { wantedImages } from '../../../../src/images/node-image.ts';
import { createDigest } from '../../../../src/observe/machine-config/digest.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { planCluster } from '../../../../src/lifecycle/apply/planner.ts';
import { traitsOf } from '../../../../src/lifecycle/core/step/step-kind.ts';
import type { Step } from '../../../../src/lifecycle/core/step/step.ts';
import { withEachFieldBlank } from '../../../support/blanked.ts';
import { activeText, operatorWorld } from '../../../support/example-world.ts';
import { diagnose } from '../../../../src/health/diagnose.ts';
import { planRestore } from '../../../../src/lifecycle/restore/plan-restore.ts';

const ENCRYPTION = 'encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] }';
const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
nodes:
  cp-1:
    role: controlplane
    address: 10.0.4.101
    platform: nocloud
    proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, vmid: 301, memory: 4GiB, disk: 32GiB }
    volumes: { EPHEMERAL: { maxSize: 20GB, ${ENCRYPTION} } }
  w-1:
    role: worker
    address: 10.0.4.121
    mac: "00:23:24:00:01:21"
    install: { disk: { serial: S21 } }
    volumes:
      vault: { size: 9GB, disk: nvme, ${ENCRYPTION} }
      data: { minSize: 5GB, maxSize: 10GB, grow: true, disk: nvme }
`;
const signal = new AbortController().signal;

async function healthy() {
  const world = await operatorWorld(FILE);
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0 });
  return world;
}

function isDestroying(step: Step): boolean {
  const { destroys, wipes, leavesEtcd, leavesCluster, emptiesEtcd } = traitsOf(step);
  return (
    step.impact === 'destroys' ||
    [destroys, wipes?.volumes.length, wipes?.disks.length, leavesEtcd, leavesCluster, emptiesEtcd].some(Boolean)
  );
}

test('no destroying step appears when any one field of a healthy observation is blank', async () => {
  const world = await healthy();
  const { cluster, rendered } = world;
  const { observation } = await world.plan();
  const input = { cluster, rendered, images: wantedImages(cluster), now: observation.at, digest: createDigest('key') };
  const destroying: string[] = [];
  let planned = 0;

  for (const { path, value } of withEachFieldBlank(observation)) {
    try {
      const { steps } = planCluster({ ...input, observation: value });
      destroying.push(...steps.filter(isDestroying).map(({ id }) => `${path}: ${id}`));
      planned += 1;
    } catch (reason) {
      // Some blanks break the type of an observation, and give no plan at all. An unread fact must give one.
      if (path.includes("'unread'")) throw reason;
    }
  }

  expect(destroying).toEqual([]);
  expect(planned).toBeGreaterThan(500);
});

test('plan, apply and rebuild call a locked volume locked and erase nothing, and other changes are still applied', async () => {
  const first = await healthy();
  first.simulation.fault('w-1', { kind: 'keys-unavailable' });
  await first.ask('w-1', (session) => session.reboot({}));
  await first.clock.advance(5 * 60_000);
  const { contents } = first.simulation.view('w-1').machine;
  const edited = `${FILE}patches: [{ machine: { sysctls: { vm.swappiness: "11" } } }]\n`;
  const world = await operatorWorld(edited, { inside: first, confirmed: ['erase:w-1/u-vault', 'erase:w-1'] });
  const locked = {
    exit: 4,
    message: expect.stringContaining('u-vault on w-1 is locked'),
    hint: expect.stringContaining('KMS'),
  };

  const { plan } = await first.plan();

  expect(plan.steps).toEqual([]);
  expect(plan.findings.map(({ rule }) => rule)).toContain('volume-locked');
  expect(await world.apply()).toMatchObject(locked);
  expect(await activeText(first, 'w-1')).toContain('vm.swappiness');
  expect(await world.using((one) => one.run(operations.rebuild({ node: 'w-1' }), {}, signal))).toMatchObject(locked);
  expect(first.simulation.view('w-1').machine.contents).toEqual(contents);

  first.simulation.fault('w-1', { kind: 'heal' });
  await world.work({ verb: 'reboot', node: 'w-1' });
  expect(await world.apply()).toMatchObject({ exit: 0 });
});

test('no unread fact of a healthy cluster gives a cause, an error in the plan, or a refused restore', async () => {
  const world = await healthy();
  const { cluster, rendered } = world;
  const { observation, evidence } = await world.status();
  const input = { cluster, rendered, images: wantedImages(cluster), now: observation.at, digest: createDigest('key') };
  const backup = {
    path: 'a',
    revision: 1,
    from: '',
    controlPlanes: [],
    hasAlarm: false,
    oldTokens: [],
    hasOldRootCa: false,
    oldExtensionCas: [],
    check: () => [],
    isRecovery: false,
    configOf: () => '',
  };
  const cases = [...withEachFieldBlank(observation)].filter(({ path }) => path.includes("'unread'"));
  const wrong: string[] = [];
  const stops: string[] = [];

  for (const { path, value } of cases) {
    const nodes = evidence.nodes.map((node, index) => {
      const known = Object.entries(node.facts).filter(([name]) => !path.startsWith(`.nodes.${index}.facts.${name} `));
      return { ...node, facts: Object.fromEntries(known) };
    });
    const found = [...planCluster({ ...input, observation: value }).findings, ...diagnose({ ...evidence, nodes })];
    wrong.push(...found.flatMap(({ severity, rule }) => (severity === 'error' ? `${path}: ${rule}` : [])));

    try {
      planRestore({ ...input, observation: value }, backup);
    } catch (reason) {
      stops.push(`${path}: ${String(reason)}`);
    }
  }

  expect(cases.length).toBeGreaterThan(30);
  expect(wrong).toEqual([]);
  expect(stops).toEqual([expect.stringContaining('the state of etcd on cp-1 could not be read')]);
});
