import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder, silentContext } from '../../../test/support/cli-in-process.ts';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { dailyBackupPolicy } from './daily-policy.ts';

const KEY = 'recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]';
const POD = { KUBERNETES_SERVICE_HOST: '10.96.0.1' };

test.each([
  [KEY, {}, {}, 'taken'],
  [KEY, { CI: 'false' }, {}, 'taken'],
  [KEY, { CI: 'true' }, {}, 'ci'],
  [KEY, { CI: 'woodpecker' }, {}, 'ci'],
  [KEY, { TF_BUILD: 'True' }, {}, 'ci'],
  [KEY, POD, {}, 'pod'],
  [KEY, POD, { isStateLostWithPod: true }, 'pod'],
  [KEY, POD, { volume: '/backups' }, 'taken'],
  ['', {}, {}, 'no-key'],
  [`${KEY}, to: share`, {}, {}, undefined],
  [`${KEY}, every: 6h`, {}, {}, undefined],
  [`${KEY}, maxAge: 6h`, {}, {}, undefined],
  [`${KEY}, retention: { daily: 2 }`, {}, {}, undefined],
  [`${KEY}, s3: { region: eu-central-1 }`, {}, {}, undefined],
])('`backup: { %s }` with %j and %j gives %s', async (backup, env, environment, policy) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const host = silentContext(folder.path(''), env).context;

  expect(await dailyBackupPolicy(host, await loadSound(`${SOUND}backup: { ${backup} }\n`), environment)).toBe(policy);
});
