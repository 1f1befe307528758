import { describe, expect, test } from 'vitest';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { decodePem, generateBundle } from '../../secrets/bundle.ts';
import { createTalosContext } from '../../secrets/talosconfig.ts';
import { systemRandom } from '../../base/system.ts';
import { checkTalosconfig } from './talosconfig-check.ts';

const NOW = new Date('2026-08-01T00:00:00Z');
const PLANES = ['10.0.4.101', '10.0.4.102', '10.0.4.103'];

const cluster = await loadSound(SOUND);
const bundle = await makeBundle();
const other = await makeBundle();

function makeBundle() {
  return generateBundle({ talos: 'v1.13.9', now: NOW, random: systemRandom, serviceAccountKey: 'ecdsa-p256' });
}

async function rulesFor(endpoints: readonly string[], options: { secrets?: typeof bundle; ttlMs?: number } = {}) {
  const context = await createTalosContext(options.secrets ?? bundle, {
    now: NOW,
    random: systemRandom,
    endpoints,
    ...(options.ttlMs === undefined ? {} : { ttlMs: options.ttlMs }),
  });
  const config = { context: 'homelab', contexts: new Map([['homelab', context]]) };

  return checkTalosconfig({
    path: '~/.talos/config',
    config,
    cluster,
    authority: decodePem(bundle.certs.os.crt),
    now: NOW,
  });
}

describe('the talosconfig check', () => {
  test('accepts endpoints that list all control planes, with or without a port', async () => {
    expect(await rulesFor(PLANES)).toEqual([]);
    expect(await rulesFor(PLANES.map((ip) => `${ip}:50000`))).toEqual([]);
  });

  test.each([
    [['10.0.4.101', '10.0.4.102'], 'cp-3 (10.0.4.103) is missing'],
    [[...PLANES, '10.0.4.9'], '10.0.4.9 is not a control plane'],
    [[...PLANES, '10.0.4.100'], '10.0.4.100 is the VIP'],
  ])('reports the endpoints %j: %s', async (endpoints, text) => {
    expect(await rulesFor(endpoints)).toMatchObject([
      { rule: 'talosconfig-endpoints', message: expect.stringContaining(text), hint: expect.stringContaining('ichor') },
    ]);
  });

  test("reports an error for a context with the same name but another cluster's certificates", async () => {
    expect(await rulesFor(PLANES, { secrets: other })).toMatchObject([
      { severity: 'error', rule: 'talosconfig-other-cluster' },
    ]);
  });

  test('warns about a certificate that expires soon', async () => {
    expect(await rulesFor(PLANES, { ttlMs: 20 * 24 * 3_600_000 })).toMatchObject([
      { rule: 'talosconfig-expires', message: expect.stringContaining('expires on 2026-08-21') },
    ]);
  });

  test('reports a context under another name only once it has expired', async () => {
    const context = await createTalosContext(bundle, { now: NOW, random: systemRandom, ttlMs: 3_600_000 });
    const config = { context: 'admin@homelab', contexts: new Map([['admin@homelab', context]]) };
    const check = { path: 'config', config, cluster, authority: decodePem(bundle.certs.os.crt) };

    expect(checkTalosconfig({ ...check, now: NOW })).toEqual([]);
    expect(checkTalosconfig({ ...check, now: new Date('2026-08-02T00:00:00Z') })).toMatchObject([
      { rule: 'talosconfig-expires', message: expect.stringContaining('admin@homelab in config expired') },
    ]);
  });

  test('reports a missing file or context as a notice', () => {
    const check = { path: '~/.talos/config', cluster, authority: undefined, now: NOW };

    expect(checkTalosconfig({ ...check, config: undefined })).toMatchObject([{ rule: 'talosconfig-missing' }]);
    expect(checkTalosconfig({ ...check, config: { context: 'a', contexts: new Map() } })).toMatchObject([
      { severity: 'notice', message: expect.stringContaining('no context homelab') },
    ]);
  });
});
