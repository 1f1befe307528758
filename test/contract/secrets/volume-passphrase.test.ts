/** A volume's passphrase as a secret reference. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { openFeatures } from '../../../src/app/project/features.ts';
import { renderAll } from '../../../src/observe/machine-config/render-nodes.ts';
import { CommandFolder, silentContext } from '../../support/cli-in-process.ts';
import { loadSound, SOUND } from '../../support/cluster-file.ts';
import { bundle } from '../../support/talhelper-import.ts';
import { INIT, machine, site } from '../../support/onboarding-site.ts';

const PASSPHRASE = 'correct horse: "battery" staple ';

function volumesWith(passphrase: unknown) {
  const encryption = { provider: 'luks2', keys: [{ slot: 0, static: { passphrase } }] };

  return { EPHEMERAL: { maxSize: '100GiB' }, vault: { disk: 'system', size: '1GB', encryption } };
}

async function withVault() {
  const { ichor, edit } = await site(machine(51));
  await ichor(`${INIT} 1`);

  return {
    ichor,
    setPassphrase: (passphrase: unknown) => edit((file) => Object.assign(file, { volumes: volumesWith(passphrase) })),
  };
}

test('on simulated machines, moving a passphrase into a reference plans nothing', async () => {
  const { ichor, setPassphrase } = await withVault();
  setPassphrase(PASSPHRASE);
  await ichor('apply --yes');

  setPassphrase({ file: 'vault-pass' });

  await ichor('check');
  expect(await ichor('plan')).toContain('Nothing to do');
});

test.each(['', '\n', '\r\n'])(
  'a referenced passphrase that ends with %j renders as the literal one',
  async (ending) => {
    const folder = new CommandFolder();
    onTestFinished(() => folder.remove());
    writeFileSync(folder.path('vault-pass'), PASSPHRASE + ending);
    const host = silentContext(folder.path(''), { PASS: PASSPHRASE + ending }).context;

    const configsWith = async (passphrase: unknown): Promise<readonly string[]> => {
      const cluster = await loadSound(`${SOUND}volumes: ${JSON.stringify(volumesWith(passphrase))}\n`);
      const { features } = await openFeatures(host, cluster, { fetchesEphemeral: false });

      return [...renderAll(cluster, { bundle, features }).values()].map(({ config }) => config);
    };
    const literal = await configsWith(PASSPHRASE);

    expect(literal[0]).toContain('correct horse');
    expect(await configsWith({ file: 'vault-pass' })).toEqual(literal);
    expect(await configsWith({ env: 'PASS' })).toEqual(literal);
    expect(host.redactor.redact(`a ${PASSPHRASE} b`)).not.toContain('horse');
  },
);

test.each([
  [{ path: 'hunter2-hunter2' }, 'expected a passphrase, or a reference'],
  [['hunter2-hunter2'], 'expected a passphrase, or a reference'],
  [{ env: 'PASS', ephemeral: true }, 'remove `ephemeral`'],
])('the passphrase %j is refused at its line', async (passphrase, message) => {
  const { ichor, setPassphrase } = await withVault();
  setPassphrase(passphrase);

  const said = await ichor('check', 1);

  expect(said).toContain(message);
  expect(said).toMatch(/cluster\.yaml:\d+/);
  expect(said).not.toContain('hunter2');
});
