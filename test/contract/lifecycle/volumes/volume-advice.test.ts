/** What the commands say after an edit of a volume is true, and their advice works. */
import { expect, test } from 'vitest';
import { variedFile } from '../../../support/checked.ts';
import { operatorShell } from '../../../support/operator-shell.ts';

const VOLUMES = 'volumes: { EPHEMERAL: { maxSize: 20GB }, data: { size: 10GB, disk: system } }';

async function onlyNode() {
  const shell = await operatorShell(variedFile(`secrets: secrets.yaml, scheduling: true, w: null, ${VOLUMES}`));
  await shell.ichor('secrets encrypt secrets.yaml');
  await shell.ichor('apply --yes');
  return shell;
}

test('an offline plan is empty once a volume has grown', async () => {
  const { ichor, edit } = await onlyNode();
  await edit('size: 10GB', 'size: 11GB');
  await ichor('apply --yes');
  await ichor('reboot cp --yes --confirm reboot:cp');
  await ichor('plan');

  await ichor('status --out seen.json');

  expect(await ichor('plan --offline --observation seen.json')).toContain('Nothing to do');
});

test('the only control plane gets an encrypted EPHEMERAL by the commands of the refusal', async () => {
  const { ichor, edit } = await onlyNode();
  await edit('maxSize: 20GB', 'maxSize: 20GB\n    encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] }');

  const refusal = await ichor('plan', 4);

  expect(refusal).toContain('cannot be recreated: cp is the only control plane');
  expect(refusal).toContain('because encryption is being enabled');
  expect(refusal).toContain('Run `ichor backup`, then `ichor reset cp --no-graceful`, then `ichor restore FILE`.');

  const [, backup] = /Saved (\S+)/.exec(await ichor('backup')) ?? [];
  await ichor('reset cp --no-graceful --yes --confirm erase:cp,reboot:cp');
  await ichor(`restore ${backup} --yes`);

  expect(await ichor('plan')).toContain('Nothing to do');
});
