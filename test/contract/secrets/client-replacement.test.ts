/** `ichor talosconfig --replace` and `ichor kubeconfig --replace` on simulated machines. */
import { readFileSync, statSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { systemRandom } from '../../../src/base/system.ts';
import { generateBundle, renderBundle } from '../../../src/secrets/bundle.ts';
import { simulatedLab } from '../../support/simulated-lab.ts';

function copyNamedIn(text: string): string {
  return /is kept as (.+)\.$/m.exec(text)?.[1] ?? '';
}

describe.each([
  ['talosconfig', 'talos-ca'],
  ['kubeconfig', 'kubernetes-ca'],
])('ichor %s', (command, secret) => {
  test('replaces a revoked credential and keeps a copy, but never replaces one that works', async () => {
    const { lab } = await simulatedLab();
    const rotate = `rotate ${secret} --yes --confirm interrupt:${secret},overwrite:secrets`;
    await lab.ichor(`${command} --to ./config`);
    const outdated = lab.readFile('secrets.yaml');
    const revoked = lab.readFile('config');
    const killed = lab.start(rotate);
    await killed.says(/^cp-1 step-done/);
    await killed.stop('SIGKILL');

    // This one names the old CA first, and still works after the rotation.
    await lab.ichor(`${command} --to ./halfway`);
    await lab.ichor(rotate);

    const copy = copyNamedIn((await lab.ichor(`${command} --to ./config --replace`)).text);

    expect(readFileSync(copy, 'utf8')).toBe(revoked);
    expect(statSync(copy).mode & 0o777).toBe(0o600);
    lab.writeFile('secrets.yaml', outdated);

    for (const [file, flag] of [
      ['config', '--replace'],
      ['halfway', ''],
    ] as const) {
      const working = lab.readFile(file);
      expect((await lab.ichor(`${command} --to ./${file} ${flag}`, 4)).text).toMatch(
        /secrets.yaml is outdated.*but the credential in \S+ does/,
      );
      expect(lab.readFile(file)).toBe(working);
    }
  });

  test('replaces the entry of a cluster that is gone, and says that nothing was verified', async () => {
    const { lab } = await simulatedLab();
    await lab.ichor(`${command} --to ./config`);
    const before = lab.readFile('config');
    await lab.machines.erase('cp-1', ['STATE', 'EPHEMERAL']);
    await lab.machines.start('cp-1');
    const options = {
      talos: 'v1.13.9',
      now: new Date(),
      random: systemRandom,
      serviceAccountKey: 'ecdsa-p256',
    } as const;
    lab.writeFile('secrets.yaml', renderBundle(await generateBundle(options)));

    const { text } = await lab.ichor(`${command} --to ./config --replace`);

    expect(text).toContain('the new credential was not verified');
    expect(lab.readFile('config')).not.toBe(before);
    expect(readFileSync(copyNamedIn(text), 'utf8')).toBe(before);
  });
});
