/** `ichor rotate` on simulated machines. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { generateIdentity } from '../../../../src/secrets/age.ts';
import { bundleFromMachineConfig } from '../../../../src/secrets/bundle-extract.ts';
import { parseBundle, renderBundle } from '../../../../src/secrets/bundle.ts';
import { createRedactor, secretValuesOf } from '../../../../src/secrets/redact.ts';
import { SECRET_TITLES } from '../../../../src/talos/secrets-bundle.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { simulatedLab, type SimulatedLab } from '../../../support/simulated-lab.ts';
import { at, expectHealthy } from '../../../talos/lab/facts.ts';
import { systemRandom } from '../../../../src/base/system.ts';
import { beginRotation } from '../../../../src/secrets/rotation.ts';
import { withOtherSecret } from '../../../support/outdated-bundle.ts';

const SECRET = '/api/v1/namespaces/default/secrets/kept';
const KEPT = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'kept', namespace: 'default' },
  data: { a: 'Yg==' },
};

function rotate(what: string, ...more: readonly string[]): string {
  return `rotate ${what} --yes --confirm ${[`interrupt:${what.split(' ')[0]}`, 'overwrite:secrets', ...more].join(',')}`;
}

/** All that a call of a rotation can change, but for the Lease and for pods. */
function stateOf({ simulation }: SimulatedLab): string {
  const { machines, clusters } = simulation.world();
  const objects = Object.values(clusters).flatMap(({ kubernetes }) =>
    Object.entries(kubernetes.written).flatMap(([key, object]) =>
      / (leases|pods) |ichor-probe/.test(key) ? [] : [key, at(object, 'metadata', 'resourceVersion')],
    ),
  );

  return [
    ...Object.values(machines).flatMap(({ run }) => [
      run?.revisions?.active?.version,
      run?.revisions?.persistent?.version,
      run?.bootId,
    ]),
    ...objects,
  ].join();
}

/** Kills the command at its first change of a node, an object or the bundle, and starts it again until it ends. Resolves with all that it said. */
async function killAtEveryChange(site: SimulatedLab, command: string, afterKill: () => Promise<void>): Promise<string> {
  const { lab, simulation } = site;
  let said = '';

  for (let kills = 0; kills < 200; kills += 1) {
    const before = stateOf(site);
    const bundle = lab.readFile('secrets.yaml');
    const run = lab.start(command);
    const stopWatching = simulation.onChange(() => {
      if (stateOf(site) !== before) void run.stop('SIGKILL');
    });
    void run.says(/step-done: .*bundle/).then((isSaid) => (isSaid ? run.stop('SIGKILL') : undefined));
    const { code, text } = await run.ended.finally(stopWatching);
    said += text;
    expect(code ?? 0, `${said.slice(-3000)}`).toBe(0);

    const now = lab.readFile('secrets.yaml');
    if (now !== bundle && parseBundle(now).ichor?.rotation === undefined) return said;

    await afterKill();
  }

  throw new Error(`the rotation does not end:\n${said.slice(-3000)}`);
}

test.each([
  ['1.13.9', 1, ['reboot:cp-1']],
  ['1.14.1', 2, []],
] as const)(
  'a rotation of all secrets on Talos %s with %i control planes ends well when it is killed at every change',
  async (talos, controlPlanes, consents) => {
    const site = await simulatedLab({ talos, controlPlanes, workers: 1 });
    const { lab, simulation } = site;
    await lab.witness.put(SECRET, KEPT);
    const before = parseBundle(lab.readFile('secrets.yaml'));
    const given = new Set<string>();
    let hasRebooted = false;

    const said = await killAtEveryChange(site, rotate('all', ...consents), async () => {
      const stored = parseBundle(lab.readFile('secrets.yaml'));
      for (const value of secretValuesOf(stored)) given.add(value);
      const { run } = simulation.view('w-1');
      const active = run?.config?.text;
      const staged = run?.stored;
      expect(given.has(run?.config?.facts.secrets.trustdToken ?? before.trustdinfo.token)).toBe(true);

      // The worst moment for a power cut: the worker has staged a token that no control plane has yet.
      if (
        hasRebooted ||
        staged === undefined ||
        staged === active ||
        !simulation.view('cp-1').run?.stored?.includes(stored.ichor?.rotation?.next['trustd-token']?.key ?? '-')
      )
        return;

      hasRebooted = true;
      simulation.power('w-1', 'off');
      simulation.power('w-1', 'on');
      await lab.wait(60_000);
      expect(simulation.view('w-1').run?.api.kind).toBe('down');
    });

    expect(hasRebooted).toBe(true);
    expect(createRedactor([...secretValuesOf(before), ...given]).holdsSecret(said)).toBe(false);

    for (const title of [
      'Talos CA',
      'trustd token',
      'etcd CA',
      'bootstrap token',
      'aggregator CA',
      'service account key',
      'Kubernetes CA',
    ])
      expect(said).toContain(`the old ${title} is rejected by ${lab.controlPlanes.join(', ')}`);

    expect(said.includes('the Secrets key is not rotated: the run that began')).toBe(talos === '1.13.9');
    await lab.renewCredentials();
    expect(at(await lab.witness.get(SECRET), 'data')).toEqual(KEPT.data);

    await lab.eventually(() => expectHealthy(lab));
    // The last run was killed before its closing probe.
    expect((await lab.ichor('plan', 2)).text).toMatch(/^Plan for lab: test Services and DNS$/m);
  },
  300_000,
);

// A run that is never killed holds all steps of a node in one plan, between those of the others.
test.each(['1.13.9', '1.14.1'] as const)(
  'three control planes and two workers on Talos %s take all secrets in one run, and then each alone',
  async (talos) => {
    const { lab } = await simulatedLab({ talos, controlPlanes: 3, workers: 2 });
    const possible = Object.keys(SECRET_TITLES).filter((name) => name !== 'secrets-key' || talos !== '1.13.9');

    for (const what of ['all', ...possible]) {
      const before = lab.readFile('secrets.yaml');
      await lab.ichor(rotate(what));
      expect(lab.readFile('secrets.yaml') === before, what).toBe(false);
      expect((await lab.ichor('plan')).text, what).toContain('Nothing to do');
    }

    await lab.renewCredentials();
    await lab.eventually(() => expectHealthy(lab));
  },
);

test('a new Talos CA revokes the old talosconfig, and an encrypted bundle stays encrypted', async () => {
  const { lab, folder } = await simulatedLab({ workers: 1 });
  const { identity, recipient } = await generateIdentity();
  lab.writeFile('home/.config/sops/age/keys.txt', identity);
  lab.writeFile(
    '.sops.yaml',
    `creation_rules:\n  - age: ${recipient}\n    encrypted_regex: ^(certs|secrets|trustdinfo|secret)$\n`,
  );
  await lab.ichor('secrets encrypt secrets.yaml');
  await lab.ichor('talosconfig');
  const decrypted = async () =>
    parseBundle(
      (await runInProcess(['secrets', 'decrypt', 'secrets.yaml'], folder, { HOME: join(folder, 'home') })).stdout,
    );
  const before = await decrypted();

  const run = lab.start(rotate('talos-ca'));
  await run.says(/^w-1 step-done/);
  await run.stop('SIGKILL');

  expect(
    createRedactor(secretValuesOf(await decrypted())).holdsSecret(readFileSync(join(folder, 'secrets.yaml'), 'utf8')),
  ).toBe(false);
  expect((await lab.ichor(rotate('etcd-ca'), 4)).text).toContain('`ichor rotate talos-ca` has not finished');

  await lab.addNodes('w-2');
  expect((await lab.ichor('apply --yes', 4)).text).toContain(
    'w-2 would get secrets that the other nodes are replacing',
  );

  expect((await lab.ichor(rotate('talos-ca'))).text).toContain('the old Talos CA is rejected by cp-1, w-1');

  const { certs, ...rest } = await decrypted();
  expect(certs.os.crt).not.toBe(before.certs.os.crt);
  expect({ ...rest, certs: { ...certs, os: before.certs.os } }).toEqual(before);
  expect((await lab.ichor('certificates', 3)).text).toMatch(
    /was not issued by the cluster's current CA.\n +ichor talosconfig --replace/,
  );
  await lab.ichor('apply --yes');
});

test('a rotation that is refused leaves the bundle as it was', async () => {
  const { lab } = await simulatedLab({ workers: 1 });
  const file = lab.file;
  const bundle = lab.readFile('secrets.yaml');
  const refused = async (command: string, why: RegExp, code = 4): Promise<void> => {
    expect((await lab.ichor(command, code)).text).toMatch(why);
    expect(lab.readFile('secrets.yaml')).toBe(bundle);
  };

  await refused(
    'rotate kubernetes-ca --yes',
    /every existing kubeconfig stops working.*--confirm interrupt:kubernetes-ca/s,
  );
  await refused('rotate talos-ca --yes --confirm interrupt:talos-ca', /machines are simulated/);
  await refused('rotate all --dry-run', /all control planes reboot at once|reboot/, 2);
  await refused(rotate('secrets-key'), /only one Secrets key.*Upgrade to Talos 1.14/s);
  lab.edit(({ patches }) => patches.push({ machine: { token: parseBundle(bundle).trustdinfo.token } }));
  await refused(rotate('trustd-token'), /a patch in the file sets the trustd token/);
  lab.edit(({ nodes }) => delete nodes['w-1'], file);
  await refused(rotate('talos-ca'), /w-1 belongs to the cluster but is not in the file/);
  lab.write(file);
  await lab.machines.stop('w-1');
  await refused(rotate('talos-ca'), /w-1 does not answer.*would lock it out/, 5);
});

test('two control planes that cannot reboot in turn keep the trustd token, and take all other secrets', async () => {
  const { lab } = await simulatedLab({ controlPlanes: 2 });
  const before = parseBundle(lab.readFile('secrets.yaml'));

  expect((await lab.ichor(rotate('trustd-token'), 4)).text).toContain('Add a third control plane');
  const { text } = await lab.ichor(rotate('all'));

  expect(text).toContain('the trustd token is not rotated');
  expect(text).toContain('the old etcd CA is rejected by cp-1, cp-2');
  expect(parseBundle(lab.readFile('secrets.yaml')).trustdinfo).toEqual(before.trustdinfo);
});

test('an old Secrets key stays as long as a backup of its time, and an import keeps the keys', async () => {
  const { lab, simulation, folder } = await simulatedLab({ talos: '1.14.1' });
  const keysOnNode = () =>
    simulation.view('cp-1').run?.config?.facts.secrets.kubernetes.encryptionKeys.map((key) => key.split(':')[1]);
  await lab.witness.put(SECRET, KEPT);

  // Each rotation ends with a backup: the older one needs key3, and the newer one only key4.
  await lab.ichor(rotate('secrets-key'));
  await lab.wait(120_000);
  await lab.ichor(rotate('secrets-key'));
  expect(keysOnNode()).toEqual(['key4', 'key3', 'key2']);

  await lab.ichor(rotate('secrets-key --drop-old', 'forget:key2'));

  expect(keysOnNode()).toEqual(['key4', 'key3']);
  expect((await lab.ichor(rotate('secrets-key --drop-old', 'forget:key3'), 4)).text).toMatch(
    /the backup .* needs an old Secrets encryption key/,
  );
  expect(at(await lab.witness.get(SECRET), 'data')).toEqual(KEPT.data);
  expect((await lab.ichor('plan')).text).toContain('Nothing to do');

  const imported = bundleFromMachineConfig(simulation.view('cp-1').run?.config?.text ?? '', folder);
  expect(imported).toMatchObject({ bundle: { ichor: { secretsKeyName: 'key4', retired: [{ name: 'key3' }] } } });
});

test.each(['1.13.9', '1.14.1'] as const)(
  'KubeSpan in the file or on a node of Talos %s keeps the cluster secret',
  async (talos) => {
    const { lab } = await simulatedLab({ talos });
    // The last patch disables discovery.
    lab.edit(({ patches }) => patches.pop());
    await lab.ichor('apply --yes');
    const plain = lab.file;
    const before = parseBundle(lab.readFile('secrets.yaml'));
    const refusal = 'KubeSpan is enabled for cp-1';

    lab.edit((file) => Object.assign(file.network, { kubeSpan: true }));
    expect((await lab.ichor(rotate('cluster-secret'), 4)).text).toContain(refusal);
    await lab.ichor('apply --yes --confirm interrupt:cp-1,reboot:cp-1');
    lab.write(plain);
    expect((await lab.ichor(rotate('cluster-secret'), 4)).text).toContain(refusal);
    expect((await lab.ichor('rotate all --dry-run', 2)).text).toContain(
      `the cluster secret is not rotated: ${refusal}`,
    );

    // An earlier release may have begun such a rotation.
    const begun = await beginRotation(
      before,
      { request: 'all', names: ['cluster-secret'] },
      { now: new Date(), random: systemRandom, talos: 'v1.13.9' },
    );
    lab.writeFile('secrets.yaml', renderBundle(begun));
    expect((await lab.ichor(rotate('all'))).text).toContain(refusal);
    expect(parseBundle(lab.readFile('secrets.yaml'))).toEqual(before);
  },
);

test.each(['talos-ca', 'kubernetes-ca', 'aggregator-ca', 'service-account-key'])(
  'a rotation drops the %s that an abandoned one has left',
  async (secret) => {
    const { lab } = await simulatedLab({ talos: '1.14.1', workers: 1 });
    const before = lab.readFile('secrets.yaml');
    const abandoned = lab.start(rotate(secret));
    await abandoned.says(/^cp-1 step-done/);
    await abandoned.stop('SIGKILL');
    lab.writeFile('secrets.yaml', before);
    const stray = /cp-1.* accepts? another .* that is in neither the bundle nor the cluster file/;

    expect((await lab.ichor(rotate('trustd-token'), 4)).text).toMatch(stray);
    expect((await lab.ichor(rotate(secret))).text).toMatch(stray);

    const { text } = await lab.ichor('plan --prune');
    expect(text).toContain('Nothing to do');
    expect(text).not.toMatch(stray);
  },
);

test('a rotation keeps a CA that the file names, and no node is rebuilt or pruned before it ends', async () => {
  const { lab, simulation } = await simulatedLab({ workers: 1 });
  const { crt } = (await withOtherSecret(parseBundle(lab.readFile('secrets.yaml')), 'talos-ca')).certs.os;
  lab.edit(({ patches }) => patches.push({ machine: { acceptedCAs: [{ crt }] } }));
  await lab.ichor('apply --yes');
  const killed = lab.start(rotate('talos-ca'));
  await killed.says(/^cp-1 step-done/);
  await killed.stop('SIGKILL');

  for (const command of ['rebuild --node w-1 --yes --confirm erase:w-1', 'apply --yes --prune'])
    expect((await lab.ichor(command, 4)).text).toContain('`ichor rotate talos-ca` has not finished');
  expect((await lab.ichor('status')).text).toContain('A rotation (talos-ca) has not finished');

  await lab.ichor(rotate('talos-ca'));

  for (const node of lab.nodes) expect(simulation.view(node).run?.config?.text).toContain(crt);
});

test('no node gets a new secret before its copy is written', async () => {
  const { lab, simulation } = await simulatedLab();
  const { recipient } = await generateIdentity();
  lab.edit((file) => Object.assign(file, { backup: { recipients: [recipient] } }));
  lab.writeFile('state/bundles', 'a file in place of the folder');
  const state = () => [lab.readFile('secrets.yaml'), simulation.view('cp-1').run?.config?.text];
  const before = state();

  const { code, text } = await lab.start(rotate('talos-ca')).ended;

  expect(code, text).not.toBe(0);
  expect(text).toContain('state/bundles');
  expect(state()).toEqual(before);
});
