/** The guide's S3 server for a NAS, as it is typed, with real SeaweedFS and restic. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { hasPrograms, needs } from '../support/needs.ts';
import { real } from '../support/real.ts';

const weed = real('weed');
const restic = real('restic');
const canRun =
  weed !== undefined &&
  restic !== undefined &&
  hasPrograms('unshare', 'ip', 'curl', 'openssl') &&
  needs(process.getuid?.() === 0, 'needs root, for a network of its own');

/** The address by which the cluster reaches the NAS. */
const NAS = '192.0.2.2';

const USE = `
export AWS_ACCESS_KEY_ID=$ID AWS_SECRET_ACCESS_KEY=$SECRET RESTIC_PASSWORD=sample
export RESTIC_REPOSITORY=s3:http://${NAS}:8333/backups/home/volumes/home
echo "a note" >note && restic -q init && restic -q backup note && restic dump latest note
for port in 8333 8888 9333 8080; do echo "$port: $(curl -s -o /dev/null -w '%{http_code}' http://${NAS}:$port/backups/)"; done
`;

test.runIf(canRun)('it takes a backup, and serves no file without the keys', { timeout: 300_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-nas-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, path] of Object.entries({ weed, restic })) symlinkSync(path ?? '', join(folder, name));
  const guide = readFileSync('docs/guide/volume-backup.md', 'utf8');
  const [, recipe = ''] = /## An S3 server on a NAS.*?```sh\n(.*?)```/s.exec(guide) ?? [];

  // The server ends with the shell, which is the first process of its namespace.
  const script = `ip link set lo up && ip address add ${NAS}/32 dev lo\n${recipe}${USE}`;
  const output = execFileSync('unshare', ['--net', '--pid', '--kill-child', 'sh', '-c', script], {
    cwd: folder,
    env: { PATH: `${folder}:${process.env['PATH']}`, HOME: folder },
    encoding: 'utf8',
    timeout: 240_000,
    killSignal: 'SIGKILL',
  });

  expect(recipe.trim().split('\n').length).toBeLessThanOrEqual(10);
  expect(output).toContain('a note\n8333: 403\n8888: 000\n9333: 000\n8080: 000\n');
});
