/** An upgrade leaves no node that cannot open its disks, and none that silently returns to the former Talos. */
import { describe, expect, test } from 'vitest';
import { isHealthy } from '../../../../src/health/overall.ts';
import type { OperatorWorld } from '../../../support/example-world.ts';
import { homeLab, type HomeLab } from '../../../support/home-lab.ts';

const lab = (worker: object, talos = 'v1.13.9'): HomeLab => ({
  talos,
  planes: 1,
  workers: 1,
  nodes: { 'w-1': worker },
});

async function running(worker: object): Promise<OperatorWorld> {
  const world = await homeLab(lab(worker));
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return world;
}

describe('an installer with other signing keys', () => {
  const FACTORY = { secureboot: true };
  const OWN = { installer: 'registry.lan/own/signed:r1' };
  const TPM = { slot: 0, tpm: {} };
  const NODE_ID = { slot: 1, nodeID: {} };
  const worker = (image: object, ...keys: object[]) => ({
    image,
    volumes: {
      db: { size: '9GB', disk: 'system', encryption: { provider: 'luks2', keys } },
      EPHEMERAL: { size: '40GB' },
    },
  });

  async function verdict(inside: OperatorWorld, next: HomeLab): Promise<string> {
    const { plan } = await (await homeLab(next, { inside })).plan();
    const isPlanned = plan.steps.some(({ id }) => id === 'upgrade/w-1');
    const isRefused = plan.findings.some(({ rule }) => rule === 'installer-other-keys');

    return [isPlanned && 'planned', isRefused && 'refused'].filter(Boolean).join();
  }

  test.each([
    ["from the factory's to an own one", FACTORY, OWN, 'refused'],
    ["from an own one to the factory's", OWN, FACTORY, 'refused'],
    ['to a later build of an own one', OWN, { installer: 'registry.lan/own/signed:r2' }, 'planned'],
    ["to another of the factory's", FACTORY, { ...FACTORY, extensions: ['siderolabs/iscsi-tools'] }, 'planned'],
  ])('%s, with only a TPM key', async (_, from, to, expected) => {
    expect(await verdict(await running(worker(from, TPM)), lab(worker(to, TPM)))).toBe(expected);
  });

  test('waits until the node has booted with a second key, and the file keeps it', async () => {
    const inside = await running(worker(FACTORY, TPM));
    const both = lab(worker(OWN, TPM, NODE_ID));
    expect(await verdict(inside, both)).toBe('refused');

    const keyed = await homeLab(lab(worker(FACTORY, TPM, NODE_ID)), { inside });
    expect(await keyed.apply()).toMatchObject({ exit: 0 });
    expect(await verdict(inside, both)).toBe('refused');

    expect(await keyed.work({ verb: 'reboot', node: 'w-1' })).toMatchObject({ exit: 0 });
    expect(await verdict(inside, lab(worker(OWN, TPM)))).toBe('refused');
    expect(await verdict(inside, both)).toBe('planned');
  });
});

describe('a medium with the former Talos', () => {
  const server = 'http://10.0.4.2:8080';

  test.each([
    [{ primary: 'usb' }, 'the USB drive of w-1'],
    [{ primary: 'pxe', backup: 'usb', server }, 'the boot server of w-1'],
    [{ backup: 'usb' }, undefined],
  ])('%j: the upgrade ends with %s', async (boot, medium) => {
    const inside = await running({ boot });

    const { exit, hint = '' } = await (await homeLab(lab({ boot, talos: 'v1.13.10' }), { inside })).apply();

    expect([exit, /update (.*?)\. Otherwise/.exec(hint)?.[1]]).toEqual([0, medium]);
  });

  test('is a fault in the status once the node has booted it', async () => {
    const boot = { primary: 'pxe', server };
    const inside = await running({ boot });
    const world = await homeLab(lab({ boot, talos: 'v1.13.10' }), { inside });
    expect(isHealthy(await world.status())).toBe(true);

    await world.apply();

    // To the node's API, the former image on the disk is like that of a medium.
    await world.ask('w-1', (session) => session.rollback());
    await world.clock.advance(600_000);
    const status = await world.status();

    expect(isHealthy(status)).toBe(false);
    expect(JSON.stringify(status.causes)).toContain('booted-older-talos');
  });
});
