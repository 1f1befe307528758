/** What the commands say about who can open a file, in the repository that `init` writes. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { generateIdentity, recipientOf } from '../../../src/secrets/age.ts';
import { loadSound, SOUND } from '../../support/cluster-file.ts';
import { INIT, machine, site } from '../../support/onboarding-site.ts';
import { secretsProject } from '../../support/secrets-project.ts';
import { GitRepository } from '../../support/git-repository.ts';
import { addonSources } from '../../../src/app/runs/addon-sources.ts';
import { texts } from '../../../src/kubernetes/objects.ts';
import { silentContext } from '../../support/cli-in-process.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { operatorWorld } from '../../support/example-world.ts';

const own = await generateIdentity();
const kim = await generateIdentity();
const newcomer = await generateIdentity();
const BUNDLE = readFileSync('test/fixtures/secrets/d-contract-1.14.yaml', 'utf8');
const APP = 'kubernetes/apps/hello/secret.sops.yaml';
const SECRET = 'apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\n  namespace: default\nstringData:\n  a: hunter2\n';
const BOTH = `--age ${own.recipient} --age ${kim.recipient}`;
const PGP = '85D77543B3D624B63CEA9E6DBC17301B491B3F21';

async function team(more = '') {
  const project = secretsProject(own.identity, {
    'cluster.yaml': `${SOUND}secrets: secrets.sops.yaml\n${more}`,
    'secrets.sops.yaml': BUNDLE,
  });
  await project.ichor(`secrets encrypt secrets.sops.yaml ${BOTH}`);
  await project.ichor('init --repo https://git.example/me/ops --public');
  project.clone.commit();

  return project;
}

test.each(['recipients', 'rotate'])('a removal by `secrets %s` names all that still gives access', async (command) => {
  const { ichor } = await team(`backup: { recipients: [${kim.recipient}] }\n`);

  const said = await ichor(`secrets ${command} apps/hello/secret.sops.yaml --age ${own.recipient}`, {
    cwd: 'kubernetes',
  });

  expect(said.match(/^ {2}- [^:,]+(?:, \.[^:]+)?/gm)).toEqual([
    '  - a rule in ../.sops.yaml',
    '  - ../flux.sops.yaml, ../secrets.sops.yaml',
    "  - Flux's key. If the removed key could ever decrypt ../flux.sops.yaml",
    '  - `backup.recipients` of ../cluster.yaml',
  ]);
});

test.each([
  'check',
  'secrets check secrets.sops.yaml',
  'secrets check .sops.yaml',
  'secrets check --git',
  'secrets check --staged',
  'secrets set flux.sops.yaml a',
  'secrets rotate flux.sops.yaml',
  `secrets recipients flux.sops.yaml ${BOTH}`,
])('`%s` names a difference from the rule in either direction, until the hint is followed', async (words) => {
  const { ichor, clone, read } = await team();
  const rules = read('.sops.yaml');
  const underRule = (others: string): Promise<string> => {
    clone.write({ '.sops.yaml': rules.replaceAll(kim.recipient, others) });
    clone.git('add', '.');
    return ichor(words);
  };

  expect(await underRule(own.recipient)).toMatch(new RegExp(`warning.*flux.sops.yaml.*${kim.recipient} can decrypt`));
  expect(await underRule(`${kim.recipient},${newcomer.recipient}`)).toMatch(
    new RegExp(`notice.*${newcomer.recipient} cannot decrypt.*\n.*ichor secrets recipients.*If the rule is outdated`),
  );
  expect(await underRule(kim.recipient)).not.toContain('differ');

  await underRule(own.recipient);
  for (const file of ['secrets.sops.yaml', 'flux.sops.yaml', APP]) await ichor(`secrets recipients ${file}`);
  expect(await ichor('check')).not.toContain('differ');
});

test.each([
  'secrets generate --talos-version v1.6.0',
  'secrets import --from-bundle old.yaml',
  'secrets encrypt old.yaml',
  'secrets encrypt a.txt',
  'secrets set new.yaml a',
  'init --repo https://git.example/me/ops --public',
])('`%s` warns of the PGP and KMS keys of the rule', async (words) => {
  const rules = `creation_rules: [{ age: ${own.recipient}, pgp: ${PGP}, gcp_kms: projects/a }]`;
  const { ichor } = secretsProject(own.identity, { '.sops.yaml': rules, 'old.yaml': BUNDLE, 'a.txt': 'a' });

  expect(await ichor(words)).toMatch(
    new RegExp(`warning.*pgp:${PGP}, gcp_kms:projects/a cannot decrypt it\n.*\`sops `),
  );
});

test.each(['', '# later\n', 'creation_rules:\n', undefined])(
  'Flux can read a Secret that is encrypted under the rules %j',
  async (rules) => {
    const { ichor, clone, read } = await team();
    clone.git('rm', '.sops.yaml');
    clone.write({
      'kubernetes/a.yaml': SECRET,
      'a.yaml': 'a: b\n',
      ...(rules !== undefined && { '.sops.yaml': rules }),
    });
    const env = { SOPS_AGE_KEY: parse(await ichor('secrets decrypt flux.sops.yaml')).ageKey };

    for (const file of ['kubernetes/a.yaml', 'a.yaml']) await ichor(`secrets encrypt ${file}`);

    expect(parse(read('kubernetes/a.yaml'))).toMatchObject({ kind: 'Secret', metadata: { name: 'db' } });
    expect(await ichor('secrets decrypt kubernetes/a.yaml', { env })).toBe(SECRET);
    expect(parse(read('a.yaml')).sops.age).toHaveLength(2);
  },
);

test("an empty .sops.yaml yields no Secret if Flux' key cannot be read", async () => {
  const { ichor, clone, read } = await team();
  clone.write({ 'kubernetes/a.yaml': SECRET, '.sops.yaml': '' });

  await ichor('secrets encrypt kubernetes/a.yaml', { code: 4, env: { SOPS_AGE_KEY: newcomer.identity } });

  expect(read('kubernetes/a.yaml')).toBe(SECRET);
});

test('`rotate` and `secrets save` name the keys that differ', async () => {
  const place = await site(machine(51));
  const clone = new GitRepository(place.folder);
  const rule = (age: string): void => clone.write({ '.sops.yaml': `creation_rules: [{ age: "${age}" }]` });
  clone.write({ 'db.yaml': SECRET, '.gitignore': 'db.yaml', 'home/.config/sops/age/keys.txt': own.identity });
  rule(`${own.recipient},${kim.recipient}`);
  await place.ichor(`${INIT} 1`);
  place.edit((file) => Object.assign(file, { bootstrap: { secrets: ['db.yaml'] }, keep: { secrets: ['default/db'] } }));
  await place.ichor('apply --yes');
  await place.ichor('secrets save');
  rule(`${own.recipient},${newcomer.recipient}`);

  const saved = await place.ichor('secrets save');
  const rotated = await place.ichor(
    'rotate bootstrap-token --yes --confirm interrupt:bootstrap-token,overwrite:secrets',
  );

  expect(saved).toContain(`now also encrypted for ${newcomer.recipient}`);
  expect(saved).toContain(`Removed ${kim.recipient}`);
  expect(rotated).toContain(`${kim.recipient} can decrypt it`);
}, 120_000);

test("the key in the cluster opens the Secrets at each step of the guide's replacement of Flux' key", async () => {
  const { ichor, clone, read } = await team();
  const old: string = parse(await ichor('secrets decrypt flux.sops.yaml')).ageKey;
  const text = `${fileOf({ controlPlanes: 1 })}scheduling: true
gitops: { flux: { repo: "https://git.example/me/ops", ageKey: { sops: "flux.sops.yaml#ageKey" } } }\n`;
  const { context } = silentContext(clone.folder, { SOPS_AGE_KEY: own.identity });
  const cluster = await loadSound(text);
  const world = await operatorWorld(text, {
    addonSources: { secret: (one) => addonSources(context, cluster).secret(one) },
  });
  const give = async (keys: string): Promise<{ env: { SOPS_AGE_KEY: string } }> => {
    await ichor('secrets set flux.sops.yaml ageKey', { stdin: keys });
    expect((await world.apply()).exit).toBe(0);
    const objects = Object.values(Object.values(world.simulation.world().clusters)[0]?.kubernetes.written ?? {});
    return { env: { SOPS_AGE_KEY: atob(objects.flatMap((one) => texts(one, 'data')['age.agekey'] ?? []).join('')) } };
  };
  const first = await give(old);

  const both = await give(`${old}\n# a new key\n${newcomer.identity}\n`);
  await ichor(`secrets decrypt ${APP}`, both);
  clone.write({ '.sops.yaml': read('.sops.yaml').replace(await recipientOf(old), newcomer.recipient) });
  expect(await ichor(`secrets recipients ${APP}`)).not.toContain('warning');

  await ichor(`secrets decrypt ${APP}`, both);
  const last = await give(newcomer.identity);

  await ichor(`secrets decrypt ${APP}`, last);
  expect(last.env.SOPS_AGE_KEY).toBe(newcomer.identity);
  expect(await ichor(`secrets decrypt ${APP}`, { ...first, code: 1 })).toContain('no key to decrypt');
}, 120_000);

test('`secrets recipients` does not call a file right that lacks a PGP key of its rule', async () => {
  const rules = `creation_rules: [{ age: ${own.recipient}, pgp: ${PGP} }]`;
  const { ichor } = secretsProject(own.identity, { '.sops.yaml': rules, 'old.yaml': BUNDLE });
  await ichor('secrets encrypt old.yaml');

  expect(await ichor('secrets recipients old.yaml')).toMatch(/^old.yaml is unchanged.*\nwarning.*pgp:/);
});

test('the cure for a leaked bundle does not ask to encrypt what is encrypted', async () => {
  const { ichor, clone } = secretsProject(own.identity, { 'old.yaml': BUNDLE });
  clone.commit();

  expect(await ichor('secrets check old.yaml', { code: 1 })).toContain(
    'Once old.yaml is encrypted, run `ichor rotate all`',
  );

  await ichor(`secrets encrypt old.yaml ${BOTH}`);
  expect(await ichor('secrets check old.yaml', { code: 1 })).toContain('can read them. Run `ichor rotate all`');
});
