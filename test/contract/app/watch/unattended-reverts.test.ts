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

  const log = await node.watchUntil(/apply-failed.*taken back on node-0/);

  const alert = log.split('\n').find((line) => /alert-firing.*ApplyFailed/.test(line)) ?? '';
  expect(alert).toMatch(/failed to parse quantity/);
  expect(log.indexOf(alert)).toBeLessThan(log.indexOf('has its former config'));
  expect(log).not.toMatch(/To retry|ichor apply --file/);
  expect(node.receiver.requests[0]?.body).toContain('ApplyFailed');
  expect(node.config()).not.toContain('512MB');
  expect(node.clock.now() - since).toBeLessThan(10 * MINUTE);
}, 600_000);

test('a later commit is applied without the held edit, which goes out once its value changes', async () => {
  const node = await watchedNode();
  node.commit(KEY, BREAKING);
  await node.watchUntil(/apply-failed.*taken back/);

  node.commit(KEY, BREAKING, UNRELATED);
  const log = await node.watchUntil(/apply-held.*an edit that failed before/);

  expect(log).not.toContain('restarts kubelet');
  expect(node.config()).toContain('gold');
  expect(node.config()).not.toContain('512MB');

  node.commit(KEY, CORRECTED, UNRELATED);
  await node.watchUntil(/apply-applied/);

  expect(node.config()).toContain('512Mi');
}, 600_000);

test('without the key the edit stays, and the fix names the key', async () => {
  const node = await watchedNode();
  node.commit('', BREAKING);

  const log = await node.watchUntil(/limits.onFailure: revert/);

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
  expect(await node.watchUntil(/apply-(held|failed).*(taken back|way back|is held)/)).toContain('taken back on node-0');

  node.commit(`${upgradeLimits('onFailure: revert')}\n${HANGS}`, UNRELATED);
  await node.watchUntil(/apply-held/);

  expect([calls('Upgrade'), calls('Rollback')]).toEqual([1, 1]);
}, 600_000);

test('a watcher whose user has reverted the commit leaves the image that does not finish its boot', async () => {
  const node = await watchedNode();
  node.commit(`${upgradeLimits('')}\n${HANGS}`);
  await node.watchUntil(/still waiting for node-0 to finish booting/);

  node.commit(upgradeLimits(''));
  const log = await node.watchUntil(/apply-(applied|held|failed)/);

  expect(log).toContain('apply-applied');
  expect(node.simulation('home').faults.calls.get('node-0 Rollback')).toBe(1);
}, 600_000);
