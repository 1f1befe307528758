/** Tests that the CLI keeps plaintext secrets out of Git, never regenerates secrets, and creates client configs from them. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runInProcess, type CommandResult } from '../../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../../test/support/cluster-file.ts';
import { generateBundle, renderBundle } from '../../../secrets/bundle.ts';
import { createRedactor, secretValuesOf } from '../../../secrets/redact.ts';
import { generateIdentity } from '../../../secrets/age.ts';
import { systemRandom } from '../../../base/system.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-secrets-'));
afterAll(() => rmSync(folder, { recursive: true }));

let bundle: SecretsBundle;
const at = (name: string): string => join(folder, name);
const ichor = (...args: readonly string[]): Promise<CommandResult> => runInProcess(args, folder);
const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: folder, encoding: 'utf8' });

beforeAll(async () => {
  const options = { talos: 'v1.13.9', now: new Date(), random: systemRandom } as const;
  bundle = await generateBundle({ ...options, serviceAccountKey: 'ecdsa-p256' });
  writeFileSync(at('cluster.yaml'), `${SOUND}secrets: secrets.yaml\n`);
  writeFileSync(at('secrets.yaml'), renderBundle(bundle));
  git('init', '--quiet');
});

it('staged plaintext secrets fail the check, and pass once they are encrypted', async () => {
  const { recipient } = await generateIdentity();
  writeFileSync(at('.sops.yaml'), `creation_rules:\n  - age: ${recipient}\n`);
  git('add', '.');

  const clear = await ichor('secrets', 'check', '--staged');
  const encrypted = await ichor('secrets', 'encrypt', 'secrets.yaml');
  git('add', '.');
  const after = await ichor('secrets', 'check', '--staged');
  const rules = await ichor('secrets', 'check', '.sops.yaml');
  writeFileSync(at('secrets.yaml'), renderBundle(bundle));

  expect([clear.code, clear.stdout]).toEqual([1, expect.stringContaining('ichor secrets encrypt secrets.yaml')]);
  expect(createRedactor(secretValuesOf(bundle)).holdsSecret(clear.stdout + clear.stderr)).toBe(false);
  expect(encrypted.code, encrypted.stderr).toBe(0);
  expect([after.code, rules.code], after.stdout + rules.stdout).toEqual([0, 0]);
});

it('new secrets are not written unencrypted without --plaintext', async () => {
  rmSync(at('.sops.yaml'), { force: true });

  const { code, stderr } = await ichor('secrets', 'generate', '--to', 'new.yaml');

  expect(code).not.toBe(0);
  expect(stderr).toContain('--plaintext');
  expect(existsSync(at('new.yaml'))).toBe(false);
});

it('existing secrets are not regenerated', async () => {
  const { code } = await ichor('secrets', 'generate', '--plaintext', '--to', 'secrets.yaml');

  expect(code).toBe(4);
  expect(readFileSync(at('secrets.yaml'), 'utf8')).toBe(renderBundle(bundle));
});

it('a lost talosconfig is recreated from the secrets', async () => {
  const { code, stdout, stderr } = await ichor('talosconfig', '--print');
  const { contexts } = parse(stdout);

  expect(code, stderr).toBe(0);
  expect(contexts.homelab).toMatchObject({
    endpoints: ['10.0.4.101', '10.0.4.102', '10.0.4.103'],
    ca: bundle.certs.os.crt,
  });
});
