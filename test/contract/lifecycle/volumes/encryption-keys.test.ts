/** Keys of encrypted volumes change, and no volume is left locked. */
import { expect, test } from 'vitest';
import { shownActions } from '../../../../src/lifecycle/core/index.ts';
import { readAll } from '../../../../src/talos-api/resources/kind.ts';
import { volumeStatusKind } from '../../../../src/talos-api/resources/volumes.ts';
import { activeText, operatorWorld } from '../../../support/example-world.ts';
import { FILE, rulesOf } from '../../../support/edited-cluster.ts';

async function actionsOf(world: Awaited<ReturnType<typeof operatorWorld>>): Promise<readonly string[]> {
  const { plan } = await world.plan();

  return plan.steps.flatMap(shownActions).filter((action) => action.includes('volume'));
}

test('the plan of an install lists an encrypted volume on the system disk', async () => {
  const vault = '{ disk: system, size: 1GB, encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } }';
  const volumes = `volumes: { EPHEMERAL: { maxSize: 50GB }, vault: ${vault} }`;
  const world = await operatorWorld({ text: FILE.replace('serial: S21 } }', `serial: S21 } }, ${volumes}`) });

  await world.clock.advance(5 * 60_000);

  expect(await actionsOf(world)).toEqual(['create encrypted volume vault']);
});

test('the only key of an encrypted volume goes only when the node has booted with another one', async () => {
  const file = (...keys: string[]): string =>
    FILE.replace(
      'serial: S21 } }',
      `serial: S21 } }, image: { secureboot: true }, volumes: { db: { size: 9GB, disk: nvme, encryption: { provider: luks2, keys: [${keys.join()}] } } }`,
    );
  const old = '{ slot: 0, nodeID: {} }';
  const next = '{ slot: 1, tpm: {} }';
  const first = await operatorWorld({ text: file(old) });
  expect(await first.apply()).toMatchObject({ exit: 0 });

  const withKeys = (...keys: string[]) => operatorWorld({ text: file(...keys) }, { inside: first });

  const refused = await (await withKeys('{ slot: 0, tpm: {} }')).apply();
  const kept = await activeText(first, 'w-1');
  const adding = await withKeys(old, next);
  expect(await actionsOf(adding)).toEqual([expect.stringMatching(/^change the encryption keys of volume db .*reboot/)]);

  const added = await adding.apply();

  expect(refused).toMatchObject({ exit: 4, message: expect.stringContaining('replaces all of its encryption keys') });
  expect(kept).not.toContain('tpm');
  expect(added).toMatchObject({ exit: 0 });

  const early = await (await withKeys(next)).apply();
  const phaseAfterBoot = async () => {
    await first.ask('w-1', (session) => session.reboot({}));
    await first.clock.advance(5 * 60_000);
    return (await first.ask('w-1', (session) => readAll(session, volumeStatusKind))).find(({ id }) => id === 'u-db')
      ?.phase;
  };

  expect(await phaseAfterBoot()).toBe('ready');
  expect(early).toMatchObject({ exit: 4, hint: expect.stringContaining('ichor reboot w-1') });
  expect(await (await withKeys(next)).apply()).toMatchObject({ exit: 0 });
  expect(await activeText(first, 'w-1')).not.toContain('nodeID');
  expect(await phaseAfterBoot()).toBe('ready');

  const cipher = file(next).replace('provider: luks2', 'provider: luks2, cipher: "xchacha12,aes-adiantum-plain64"');
  expect(await rulesOf(await operatorWorld({ text: cipher }, { inside: first }))).toContain('encryption-format-stays');

  const config = (await activeText(first, 'w-1')).replace('tpm: {}', 'nodeID: {}');
  await first.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  expect(await phaseAfterBoot()).toBe('failed');
});

test('an encrypted EPHEMERAL is not left without its keys, and gets them back where somebody has taken them', async () => {
  const keys = 'EPHEMERAL: { encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } }';
  const first = await operatorWorld({ text: FILE.replace('serial: S21 } }', `serial: S21 } }, volumes: { ${keys} }`) });
  expect(await first.apply()).toMatchObject({ exit: 0 });

  const refused = await (await operatorWorld({ text: FILE }, { inside: first })).apply();
  const documents = (await activeText(first, 'w-1')).split('---\n');
  const config = documents.filter((text) => !text.includes('luks2')).join('---\n');
  await first.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'reboot' }));
  await first.clock.advance(5 * 60_000);
  const { plan } = await first.plan();

  expect(refused).toMatchObject({ exit: 4, message: expect.stringContaining('the node would not boot') });
  expect(documents.join()).toContain('luks2');
  expect(plan.steps.map(({ kind }) => kind)).toContain('apply-volumes');
  expect(plan.steps.map(({ impact }) => impact)).not.toContain('destroys');
});
