/** What a failed job on GitHub publishes. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemRandom } from '../../../src/base/system.ts';
import { generateBundle, renderBundle } from '../../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../../src/secrets/redact.ts';
import { keepEvidence } from '../../talos/qemu/evidence.ts';

test('consoles, the transcript and the report are kept without secrets, and no other file is', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-evidence-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const bundle = await generateBundle({
    talos: 'v1.14.1',
    now: new Date(),
    random: systemRandom,
    serviceAccountKey: 'ecdsa-p256',
  });
  const secrets = ['token-of-git-4711', ...secretValuesOf(bundle)];
  const kept = ['ci-controlplane-1.log', 'doctor.json', 'transcript.log'];
  writeFileSync(join(folder, 'secrets.yaml'), renderBundle(bundle));
  for (const name of [...kept, 'talosconfig', 'ci-controlplane-1.config'])
    writeFileSync(join(folder, name), ['the cause', ...secrets].join('\n'));
  const to = join(folder, 'evidence');

  await keepEvidence({ project: folder, machines: folder, to }, ['token-of-git-4711']);

  expect(readdirSync(to).sort()).toEqual(kept);
  for (const name of kept) {
    const text = readFileSync(join(to, name), 'utf8');

    expect(text).toContain('the cause');
    expect(secrets.filter((secret) => text.includes(secret))).toEqual([]);
  }
});
