/** Rotations of the Talos CA where a second checkout still has the bundle from before. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { systemRandom } from '../../../src/base/system.ts';
import { decryptAge, generateIdentity } from '../../../src/secrets/age.ts';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { finishRotation } from '../../../src/secrets/rotation.ts';
import { createTalosContext, renderTalosconfig } from '../../../src/secrets/talosconfig.ts';
import type { SecretsBundle } from '../../../src/talos/secrets-bundle.ts';
import { addressOf } from '../cluster/site.ts';
import { configOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const ROTATE = 'rotate talos-ca --yes --confirm interrupt:talos-ca,overwrite:secrets';
const OUTDATED = /secrets.yaml is outdated/;

export const outdatedBundle: Scenario = {
  name: 'outdated-bundle',
  title: 'a bundle from before a rotation is called outdated, costs no access, and is replaced by the kept copy',
  on: { controlPlanes: 1 },
  async run(lab) {
    const base = lab.file;
    const before = lab.readFile('secrets.yaml');
    const { identity, recipient } = await generateIdentity();
    lab.writeFile('home/.config/sops/age/keys.txt', identity);
    lab.edit((file) => Object.assign(file, { backup: { recipients: [recipient] } }));
    const backup = /saved as (\S+)/.exec((await lab.ichor(ROTATE)).text)?.[1];
    await lab.renewCredentials();
    const current = lab.readFile('secrets.yaml');

    lab.writeFile('secrets.yaml', before);

    const commands = {
      status: 3,
      doctor: 3,
      plan: 4,
      'apply --yes': 4,
      backup: 4,
      [`restore ${backup} --dry-run`]: 4,
      'talosconfig --replace': 4,
    };

    for (const [command, code] of Object.entries(commands)) {
      const { text } = await lab.ichor(command, code);
      expect(text).toMatch(OUTDATED);
      expect(text).not.toMatch(/Reset Talos|--replace|has the VIP/);
    }

    expect(await lab.witness.etcdVoters('cp-1')).toEqual(lab.controlPlanes);
    await lab.ichor(`import cluster --to read-back.yaml --secrets-to read-back.sops.yaml --age ${recipient}`);
    expect((await lab.ichor('plan -f read-back.yaml')).text).toContain('Nothing to do');

    const copy = readFileSync(/kept a copy: (\S+)\./.exec((await lab.ichor('plan', 4)).text)?.[1] ?? '');
    expect(Buffer.from((await decryptAge(copy, [identity])) ?? []).toString() === current).toBe(true);
    lab.writeFile('secrets.yaml', copy.toString());
    await lab.ichor('status');

    // Without a bundle, a restore unpacks the one in the backup with which the rotation ended.
    lab.removeFiles('secrets.yaml');
    await lab.ichor(`restore ${backup} --dry-run`, 2);
    expect(lab.readFile('secrets.yaml') === current).toBe(true);
    lab.write(base);
  },
};

export const abandonedRotation: Scenario = {
  name: 'abandoned-rotation',
  title: 'a rotation drops the CA of one that was killed in another checkout, which is then refused at once',
  on: { controlPlanes: 1, workers: 1 },
  async run(lab) {
    const before = lab.readFile('secrets.yaml');
    const killed = lab.start(ROTATE);
    expect(await killed.says(/^cp-1 step-done/)).toBe(true);

    await killed.stop('SIGKILL');
    const abandoned = lab.readFile('secrets.yaml');
    const stray = finishRotation(parseBundle(abandoned), ['talos-ca'], new Date());
    lab.writeFile('secrets.yaml', before);
    await lab.eventually(async () => expect(await opensControlPlane(lab, stray)).toBe(true));
    expect((await lab.ichor('status')).text).toMatch(/cp-1.* accepts? another Talos CA/);

    expect((await lab.ichor(ROTATE)).text).toMatch(/cp-1.* accepts? another Talos CA/);

    await lab.renewCredentials();
    const current = lab.readFile('secrets.yaml');
    expect(await opensControlPlane(lab, stray)).toBe(false);
    expect(await opensControlPlane(lab, parseBundle(current))).toBe(true);

    for (const node of lab.nodes) expect((await configOf(lab, node)).includes(stray.certs.os.crt)).toBe(false);
    lab.writeFile('secrets.yaml', abandoned);
    const { text } = await lab.ichor(ROTATE, 4);
    expect(text).toMatch(OUTDATED);
    expect(text).not.toMatch(/to answer|ichor remove/);
    lab.writeFile('secrets.yaml', current);
  },
};

/** Whether cp-1 shows its secrets to an admin certificate from the Talos CA of `issuer`. */
async function opensControlPlane(lab: Lab, issuer: SecretsBundle): Promise<boolean> {
  const context = await createTalosContext(issuer, {
    now: new Date(),
    random: systemRandom,
    endpoints: [addressOf('cp-1')],
  });
  const ca = parseBundle(lab.readFile('secrets.yaml')).certs.os.crt;
  lab.writeFile('tried-talosconfig', renderTalosconfig('lab', { ...context, ca }));
  const { code } = await lab.start(
    `secrets import --from-node ${addressOf('cp-1')} --talosconfig tried-talosconfig --to tried.yaml --plaintext`,
  ).ended;
  if (code === 0) lab.removeFiles('tried.yaml');

  return code === 0;
}
