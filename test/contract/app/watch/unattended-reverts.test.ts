/** `ichor watch --apply` takes a breaking edit back, says so at once, and does not send it again. */
import { expect, test } from 'vitest';
import { BREAKING_EDITS } from '../../../support/breaking-edits.ts';
import { watchedFleet } from '../../../support/watched-fleet.ts';
import { loadSound } from '../../../support/cluster-file.ts';
import { imageContents } from '../../../../src/cli/cluster/image-contents.ts';

const MINUTE = 60_000;
const KEY = 'limits: { onFailure: revert }';
const BREAKING = BREAKING_EDITS.reservation.patch;
const CORRECTED = JSON.parse(JSON.stringify(BREAKING).replace('512MB', '512Mi'));
const UNRELATED = { machine: { nodeLabels: { tier: 'gold' } } };
const HANGS = 'image: { extensions: [qemu-guest-agent] }\naccept: [{ rule: extension-wrong-platform, reason: a test }]';

async function watchedNode() {
  const fleet = await watchedFleet({ home: 1 });
  const hanging = await loadSound(`${fleet.texts['home']}${HANGS}\n`);
  for (const [reference, content] of imageContents(hanging)) fleet.images.set(reference, content);

  const config = (): string => JSON.stringify(fleet.simulation('home').view('node-0').run?.config?.facts.documents);
  const commit = (limits: string, ...patches: readonly object[]): void =>
    fleet.write('clusters/home.yaml', `${fleet.texts['home']}${limits}\npatches: ${JSON.stringify(patches)}\n`);

  /** Runs a new watcher until it logs such a line, and then for three more looks. */
  const watchUntil = async (line: RegExp): Promise<string> => {
    const watch = await fleet.watch('--apply');
    const deadline = fleet.clock.now() + 20 * MINUTE;
    await fleet.clock.until(() => watch.lines.some((text) => line.test(text)) || fleet.clock.now() > deadline);
    expect(watch.lines.filter((text) => !text.includes('"debug"')).join('\n')).toMatch(line);

    await watch.looks('home', 3);
    await watch.stop();

    return watch.lines.join('\n');
  };

  return { ...fleet, config, commit, watchUntil };
}

test('the alert names the cause before the revert ends, and does not advise to send the file again', async () => {
  const node = await watchedNode();
  node.commit(KEY, BREAKING);
  const since = node.clock.now();

  const log = await node.watchUntil(/apply-failed.*reverted on node-0/);

  const alert = log.split('\n').find((line) => /alert-firing.*ApplyFailed/.test(line)) ?? '';
  expect(alert).toMatch(/failed to parse quantity/);
  expect(log.indexOf(alert)).toBeLessThan(log.indexOf('has its previous config'));
  expect(log).not.toMatch(/To retry|ichor apply --file/);
  expect(node.receiver.requests[0]?.body).toContain('ApplyFailed');
  expect(node.config()).not.toContain('512MB');
  expect(node.clock.now() - since).toBeLessThan(10 * MINUTE);
}, 600_000);

test('a later commit is applied without the held edit, which goes out once its value changes', async () => {
  const node = await watchedNode();
  node.commit(KEY, BREAKING);
  await node.watchUntil(/apply-failed.*reverted/);

  node.commit(KEY, BREAKING, UNRELATED);
  const log = await node.watchUntil(/apply-held.*an edit that failed before/);

  expect(log).not.toContain('restarts kubelet');
  expect(node.config()).toContain('gold');
  expect(node.config()).not.toContain('512MB');

  node.commit(KEY, CORRECTED, UNRELATED);
  await node.watchUntil(/apply-applied/);

  expect(node.config()).toContain('512Mi');
}, 600_000);

test('with `onFailure: stop` the edit stays, and the alert says so', async () => {
  const node = await watchedNode();
  node.commit('limits: { onFailure: stop }', BREAKING);

  const log = await node.watchUntil(/apply-failed/);

  expect(log).toContain('onFailure: stop');
  expect(log).not.toContain('To retry');
  expect(node.config()).toContain('512MB');
}, 600_000);

function upgradeLimits(more: string): string {
  const windows = '[{ hours: "00:00-23:59", timezone: UTC }, { hours: "12:00-11:59", timezone: UTC }]';

  return `limits: { windows: ${windows}, upgradeOnlyControlPlane: unattended, ${more} }`;
}

test('what permits an upgrade of the only node permits its rollback, and the image is held', async () => {
  const node = await watchedNode();
  const calls = (method: string): number => node.simulation('home').faults.calls.get(`node-0 ${method}`) ?? 0;
  node.commit(`${upgradeLimits('onFailure: revert')}\n${HANGS}`);
  expect(await node.watchUntil(/apply-(held|failed).*(reverted|revert failed|is held)/)).toContain(
    'reverted on node-0',
  );

  node.commit(`${upgradeLimits('onFailure: revert')}\n${HANGS}`, UNRELATED);
  await node.watchUntil(/apply-held/);

  expect([calls('Upgrade'), calls('Rollback')]).toEqual([1, 1]);
}, 600_000);

test('a watcher whose user has reverted the commit leaves the image that does not finish its boot', async () => {
  const node = await watchedNode();
  node.commit(`${upgradeLimits('onFailure: stop')}\n${HANGS}`);
  await node.watchUntil(/still waiting for node-0 to finish booting/);

  node.commit(upgradeLimits('onFailure: stop'));
  const log = await node.watchUntil(/apply-(applied|held|failed)/);

  expect(log).toContain('apply-applied');
  expect(node.simulation('home').faults.calls.get('node-0 Rollback')).toBe(1);
}, 600_000);

const SYSCTL = { machine: { sysctls: { 'vm.max_map_count': '262144' } } };

/** Commits the edit, and adds a harmless one as soon as the node has taken it. Returns the log up to the expected line. */
async function withSecondCommit(limits: string, edit: object, expected: RegExp) {
  const node = await watchedNode();
  node.commit(limits, edit);
  const watch = await node.watch('--apply');
  const deadline = node.clock.now() + 20 * MINUTE;
  const until = (line: RegExp): Promise<unknown> =>
    node.clock.until(() => watch.lines.some((text) => line.test(text)) || node.clock.now() > deadline);

  await until(/change-config\S+ accepted/);
  node.commit(limits, edit, SYSCTL);
  await until(expected);
  await watch.looks('home', 3);
  await watch.stop();

  return { node, log: watch.lines.filter((text) => !text.includes('"debug"')).join('\n') };
}

test.each([BREAKING_EDITS.auditFormat, BREAKING_EDITS.dnsAddress])(
  'a second commit waits until the edit that breaks $breaks is taken back, and is then applied without it',
  async ({ patch, mark }) => {
    const { node, log } = await withSecondCommit(KEY, patch, /apply-held/);

    expect(log).toMatch(/reverted on node-0[^]*apply-held/);
    expect(node.config()).not.toContain(mark.replace(':', ''));
    expect(node.config()).toContain('vm.max_map_count');
  },
  600_000,
);

test('a second commit follows a sound edit, and nothing is taken back', async () => {
  const { node, log } = await withSecondCommit(KEY, CORRECTED, /apply-applied/);

  expect(log).toContain('apply-applied');
  expect(log).not.toMatch(/revert|apply-failed/);
  expect(node.config()).toMatch(/512Mi[^]*vm.max_map_count|vm.max_map_count[^]*512Mi/);
}, 600_000);

test('after a failed pod test, a cluster that matches the file is not called applied', async () => {
  const node = await watchedNode();
  node.commit('', BREAKING_EDITS.dnsAddress.patch);

  expect(await node.watchUntil(/apply-failed/)).not.toMatch(/apply-applied|alert-resolved/);
}, 600_000);

test('a harmless setting of the same commit is not held, and its next value does not release the crash', async () => {
  const node = await watchedNode();
  node.commit(KEY, BREAKING, SYSCTL);
  await node.watchUntil(/apply-failed.*reverted/);

  node.commit(KEY, BREAKING, { machine: { sysctls: { 'vm.max_map_count': '524288' } } });

  expect(await node.watchUntil(/apply-held/)).not.toContain('restarts kubelet');
  expect(node.config()).toContain('524288');
}, 600_000);
