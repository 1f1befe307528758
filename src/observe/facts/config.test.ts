import { expect, test } from 'vitest';
import { nodeWith } from '../observer/node-with-config.ts';
import { createDigest } from '../machine-config/digest.ts';
import type { ConfigObservation } from './observation.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import { readConfig } from './config.ts';

function config(environment: readonly string[]): string {
  const list = environment.map((entry) => `  - ${entry}\n`).join('');
  return `version: v1alpha1\nmachine:\n  type: worker\n---\napiVersion: v1alpha1\nkind: ExtensionServiceConfig\nname: tailscale\nenvironment:\n${list}`;
}

async function observed(running: string, wanted: WantedConfig): Promise<ConfigObservation> {
  const reading = { wanted, digest: createDigest('key'), talos: async () => 'v1.13.9' };
  const found = await readConfig(nodeWith(running), reading, {});
  if (found === undefined) throw new Error('the node has a config');
  return found;
}

test('a key that is regenerated for each run matches the older key on the node', async () => {
  const wanted = { config: config(['TS_AUTHKEY=tskey-auth-second', 'A=1']), ephemeral: ['tskey-auth-second'] };

  const same = await observed(config(['TS_AUTHKEY=tskey-auth-first', 'A=1']), wanted);

  expect(same.differences).toEqual([]);
  expect(same.digest).toBe(same.wantedDigest);
});

test('a change next to an ephemeral key still counts as a difference, and so does a missing key', async () => {
  const wanted = { config: config(['TS_AUTHKEY=tskey-auth-second', 'A=2']), ephemeral: ['tskey-auth-second'] };

  const other = await observed(config(['TS_AUTHKEY=tskey-auth-first', 'A=1']), wanted);
  const missing = await observed(config(['TS_AUTHKEY=', 'A=2']), wanted);
  const renamed = await observed(config(['OTHER=tskey-auth-first', 'A=2']), wanted);

  expect(other.differences.map(({ path }) => path)).toEqual(['environment[1]']);
  expect(other.digest).not.toBe(other.wantedDigest);
  expect(missing.differences.map(({ path }) => path)).toEqual(['environment[0]']);
  expect(renamed.differences.map(({ path, change }) => `${change} ${path}`)).toEqual([
    'added environment[0]',
    'removed environment[0]',
  ]);
});

test('a changed non-ephemeral key counts as a difference, and neither value is shown', async () => {
  const found = await observed(config(['TS_AUTHKEY=tskey-auth-first']), {
    config: config(['TS_AUTHKEY=tskey-auth-second']),
  });

  expect(found.differences).toHaveLength(1);
  expect(JSON.stringify(found)).not.toContain('tskey');
});

test('a node is up to date with or without the config that features initially hold back', async () => {
  const wanted = { config: config(['A=1']), released: config(['A=1', 'B=1']) };

  const before = await observed(config(['A=1']), wanted);
  const after = await observed(config(['A=1', 'B=1']), wanted);
  const other = await observed(config(['A=2', 'B=1']), wanted);

  expect([before.differences, after.differences]).toEqual([[], []]);
  expect(after.digest).toBe(after.wantedDigest);
  expect(other.differences.map(({ path }) => path)).toEqual(['environment[0]']);
});

function withManifest(name: string, colour: string): string {
  const object = `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: ${name} }\ndata: { colour: ${colour} }\n`;
  return `cluster:\n  clusterName: home\n  inlineManifests:\n    - name: one\n      contents: ${JSON.stringify(object)}\n`;
}

test('reformatting an inline manifest is inert, but adding or changing an object is not', async () => {
  const again = await observed(withManifest('a', 'red'), { config: withManifest('a', "'red'") });
  const edited = await observed(withManifest('a', 'red'), { config: withManifest('a', 'blue') });
  const gone = await observed(withManifest('a', 'red'), { config: 'cluster: { clusterName: home }\n' });
  const other = await observed(withManifest('a', 'red'), { config: withManifest('b', 'red') });

  expect(
    [again, gone, other, edited].map(({ differences }) => differences.map(({ isInert }) => isInert === true)),
  ).toEqual([[true], [true], [false], [false]]);
});

test('an upgraded node is compared in the config format of its original Talos version', async () => {
  const before = 'machine:\n  time: { servers: [a] }\n';
  const now = 'apiVersion: v1alpha1\nkind: TimeSyncConfig\nntp: { servers: [a] }\n';

  const same = await observed(before, { config: now, older: () => [before] });
  const edited = await observed(before, {
    config: now.replace('[a]', '[b]'),
    older: () => [before.replace('[a]', '[b]')],
  });

  expect(same.differences).toEqual([]);
  expect(same.digest).toBe(same.wantedDigest);
  expect(edited.differences.map(({ path, change }) => `${change} ${path}`)).toEqual([
    'added machine.time.servers[0]',
    'removed machine.time.servers[0]',
  ]);
});

test.each(['api.lan', 'talos-production-k8s-api-0123456789abcdef.elb.eu-west-1.amazonaws.com'])(
  'a repeat of the certificate name %s is no difference, but another name is',
  async (name) => {
    const withNames = (...names: string[]): string =>
      `version: v1alpha1\ncluster:\n  apiServer:\n    certSANs: [${names.join(', ')}]\n`;
    const wanted = { config: withNames(name) };

    expect((await observed(withNames(name, name), wanted)).differences).toEqual([]);
    expect((await observed(withNames(name, name, `x${name}`), wanted)).differences).toHaveLength(1);
  },
);
