/** The table of outdated bundles: each secret × every operation of the registry, and the commands that only read. */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { secretIn } from '../../../../src/secrets/bundle-notes.ts';
import { parseBundle, renderBundle } from '../../../../src/secrets/bundle.ts';
import { SECRET_NAMES, SECRET_TITLES } from '../../../../src/talos/secrets-bundle.ts';
import { anyOperation, OPERATION_NAMES, runConsenting } from '../../../support/any-operation.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { withOtherSecret } from '../../../support/outdated-bundle.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { simulatedLab } from '../../../support/simulated-lab.ts';
import { Lab } from '../../../talos/lab/lab.ts';
import { openSimulatedBackend } from '../../../talos/lab/simulated-backend.ts';

const node = (name: string, role: string, n: number): string =>
  `  ${name}: { role: ${role}, platform: metal, address: 10.0.4.${n}, mac: "00:23:24:00:00:${n}", install: { disk: { serial: S${n} } }, power: { redfish: { address: 10.0.9.${n} } } }`;

const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
nodes:
${node('cp-1', 'controlplane', 11)}
${node('w-1', 'worker', 21)}
`;
/** cp-2 waits in maintenance mode, so that there is a machine that would take every secret. */
const GROWN = `${FILE}${node('cp-2', 'controlplane', 12)}\n`;

const RESET_ADVICE = /Reset Talos|ichor (reset|remove|recover|rebuild)|--replace/;

const running = once(async () => {
  const world = await operatorWorld(FILE, { inside: await operatorWorld(GROWN) });
  expect(await world.apply()).toMatchObject({ exit: 0 });
  const snapshot = await world.ask('cp-1', (session) => buffer(Readable.from(session.etcdSnapshot({}))));
  return { restore: saveWorld(world), snapshot, bundle: world.bundle, now: new Date(world.clock.now()) };
});

const commandLine = once(async () => {
  const backend = await openSimulatedBackend({ controlPlanes: 1, workers: 0, talos: '1.14.1', kubernetes: '1.34.3' });
  const lab = new Lab(backend, () => undefined);
  await lab.ichor('apply --yes');
  await lab.renewCredentials();
  return { lab, bundle: parseBundle(lab.readFile('secrets.yaml')) };
});
afterAll(async () => (await commandLine()).lab.close());

describe.each(SECRET_NAMES)('with an outdated %s', (secret) => {
  const says = new RegExp(`secrets.yaml is outdated.*: cp-1 uses a different ${SECRET_TITLES[secret]}\\b`);
  const opensApis = secret !== 'talos-ca' && secret !== 'kubernetes-ca';
  const outdated = once(async () => withOtherSecret((await running()).bundle, secret, (await running()).now));

  test.each(OPERATION_NAMES)('%s says so before it changes anything, and sends it to no machine', async (name) => {
    const { restore, snapshot } = await running();
    const bundle = await outdated();
    const world = await operatorWorld(GROWN, {
      inside: { ...restore(), bundle },
      rotates: name === 'rotate' ? 'talos-ca' : undefined,
    });
    const operation = anyOperation(name, 'w-1', snapshot);
    const stop = new AbortController();
    const { key = '', crt = key } = secretIn(bundle, secret) ?? {};
    const { simulation } = world;
    const holders = new Set<string>();
    simulation.onChange(() => {
      for (const machine of simulation.names) {
        const { run } = simulation.view(machine);
        if (run?.config?.text.includes(crt) || run?.stored?.includes(crt)) holders.add(machine);
      }
    });
    world.clock.setTimer(15_000, () => stop.abort());

    const { exit, message, hint, plan } = await runConsenting(world, operation, stop.signal);

    expect([...holders]).toEqual([]);
    expect(message).not.toContain('a defect in Ichor');
    if (plan === undefined) expect(world.changes()).toEqual([]);
    else expect(plan.findings[0]?.message).toMatch(says);
    const reliesOnIt =
      operation.sends === 'configs' || name === 'rotate' || !(opensApis || operation.runsWithoutSecrets);

    if (reliesOnIt) {
      expect({ exit, message }).toEqual({ exit: 4, message: expect.stringMatching(says) });
      expect(hint).not.toMatch(RESET_ADVICE);
    } else if (opensApis && operation.sends === 'none') expect(message).not.toMatch(says);
  });

  test('plan, status, doctor, backup and certificates say so first, and advise no reset', async () => {
    const { lab, bundle } = await commandLine();
    lab.writeFile('secrets.yaml', renderBundle(await withOtherSecret(bundle, secret)));
    const commands = {
      plan: 4,
      status: 3,
      doctor: 3,
      'backup --to backups --plaintext': secret === 'talos-ca' ? 4 : secret === 'secrets-key' ? 3 : 0,
      certificates: secret === 'talos-ca' ? 5 : 0,
    };

    for (const [command, code] of Object.entries(commands)) {
      const { text } = await lab.ichor(command, code);
      const remarks = text
        .split('\n')
        .filter((line) => /^( {2}- )?(error|warning|✗|!|\d\.)/.test(line) && !line.includes('in the clear'));
      expect(remarks[0], text).toContain('is outdated');
      expect(text).toMatch(says);
      expect(text).not.toMatch(RESET_ADVICE);
      if (command === 'doctor') expect(remarks, text).toHaveLength(1);
    }
  });
});

test.each(['talos-ca', 'bootstrap-token', 'secrets-key'])(
  'a backup from before a new %s is restored on a blank control plane with its own bundle',
  async (secret) => {
    const { lab } = await simulatedLab({ talos: '1.14.1', workers: secret === 'bootstrap-token' ? 1 : 0 });
    const backup = /^Saved (\S+)/m.exec((await lab.ichor('backup --to backups --plaintext')).text)?.[1];
    await lab.ichor(`rotate ${secret} --yes --confirm interrupt:${secret},overwrite:secrets`);
    await lab.machines.erase('cp-1', ['STATE', 'EPHEMERAL']);
    await lab.machines.start('cp-1');
    lab.removeFiles('secrets.yaml');

    await lab.ichor(`restore ${backup} --yes`);

    expect(await lab.witness.etcdVoters('cp-1')).toEqual(['cp-1']);
  },
);

test('a restore gives a blank control plane no secret that the running ones have replaced', async () => {
  const { lab, simulation } = await simulatedLab({ controlPlanes: 3 });
  const backup = /^Saved (\S+)/m.exec((await lab.ichor('backup --to backups --plaintext')).text)?.[1];
  lab.writeFile(
    'secrets.yaml',
    renderBundle(await withOtherSecret(parseBundle(lab.readFile('secrets.yaml')), 'etcd-ca')),
  );

  for (const name of ['cp-2', 'cp-3']) {
    await lab.machines.erase(name, ['STATE', 'EPHEMERAL']);
    await lab.machines.start(name);
  }

  const { text } = await lab.ichor(`restore ${backup} --yes --confirm erase:cp-1`, 4);

  expect(text).toContain('cp-1 uses a different etcd CA');
  expect(simulation.view('cp-2').run?.config).toBeUndefined();
});
