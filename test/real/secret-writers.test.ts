/**
 * Each command that writes a secret, under generated rules of `.sops.yaml`: either it fails and changes nothing, or no written file has a
 * secret in the clear, and the real sops opens the result. Ichor's own judgement of what is readable takes no part.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { generateIdentity } from '../../src/secrets/age.ts';
import { parseBundle } from '../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../src/secrets/redact.ts';
import { CommandFolder, runInProcess } from '../support/cli-in-process.ts';
import { fileOf } from '../support/cluster-shape.ts';
import { INIT, machine, site, type Site } from '../support/onboarding-site.ts';
import { real } from '../support/real.ts';
import { runOnSimulation } from '../talos/lab/simulated-command.ts';

type Files = Readonly<Record<string, string>>;
type Rule = Readonly<Record<string, string | boolean>>;

const program = real('sops');
const own = await generateIdentity();
const colleague = await generateIdentity();
const CANARY = 'q7x2-k9v4-canary';
const BUNDLE = readFileSync('test/fixtures/secrets/d-contract-1.14.yaml', 'utf8');
const SECRET = `apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\n  namespace: default\nstringData:\n  dsn: ${CANARY}\n`;
const VALUES = `# Helm values\ndata: public\nauth:\n  password: ${CANARY}\n`;
const CONFIG = readFileSync('test/fixtures/secrets/config/1.11-controlplane.yaml', 'utf8').replace(
  /^machine:\n( +)/m,
  `machine:\n$1env: { API_TOKEN: ${CANARY} }\n$1`,
);
const TOPF = {
  ...filesIn('test/fixtures/take-over/topf'),
  'secrets.yaml': BUNDLE,
  'all/20-registry.yaml.tpl': `machine: { env: { API_TOKEN: ${CANARY} } }`,
};

const KEYS =
  'data stringData key crt certs secret secrets token trustdinfo cluster id auth password kind API_TOKEN'.split(' ');
const names = fc.subarray(KEYS, { minLength: 1 }).map((keys) => `^(${keys.join('|')})$`);
const rules: fc.Arbitrary<Rule> = fc
  .tuple(
    fc.oneof(
      fc.tuple(fc.constantFrom('encrypted_regex', 'unencrypted_regex'), names),
      fc.tuple(fc.constantFrom('encrypted_suffix', 'unencrypted_suffix'), fc.constantFrom(...KEYS)),
    ),
    fc.boolean(),
  )
  .map(([[key, value], isPartial]) => ({ [key]: value, mac_only_encrypted: isPartial }));
const FLUX_RULE = { encrypted_regex: '^(data|stringData)$' };
const SAFE_RULE = { unencrypted_regex: '^(crt|id|kind)$' };

/** The command, its files, and the content of `a.yaml` if sops has encrypted that by the rule. */
const WRITERS: readonly (readonly [command: string, files: Files, encrypted?: string])[] = [
  ['secrets generate --talos-version v1.6.0', {}],
  ['secrets import --from-bundle old.yaml --age KEY', { 'old.yaml': BUNDLE }],
  ['secrets encrypt bundle.yaml', { 'bundle.yaml': BUNDLE }],
  ['secrets encrypt secret.yaml', { 'secret.yaml': SECRET }],
  ['secrets encrypt values.yaml', { 'values.yaml': VALUES }],
  ['secrets set new.yaml auth.dsn', {}],
  ['secrets set a.yaml auth.dsn', {}, 'data: public\n'],
  ['secrets rotate a.yaml', {}, BUNDLE],
  ['secrets recipients a.yaml --age KEY', {}, SECRET],
  ['import talosctl cp.yaml --offline --to cluster.yaml --secrets-to secrets.sops.yaml', { 'cp.yaml': CONFIG }],
  ['import topf --offline --to cluster.yaml', TOPF],
  ['init --repo https://git.example/me/ops --token-file -', { 'cluster.yaml': fileOf({ controlPlanes: 1 }) }],
];

describe.skipIf(program === undefined)('under any rule of .sops.yaml', () => {
  test.for(WRITERS)('`%s` leaves no secret readable', async ([command, files, encrypted]) => {
    await forRules(6, async (rule) => {
      const folder = prepared(rule, files, encrypted);
      return holdsPromise(folder, () => ichor(folder, command.replace('KEY', own.recipient)));
    });
  });

  test.each(Object.entries({ BUNDLE, SECRET, VALUES }))(
    '`secrets encrypt` repairs a %s with every value and recipient',
    async (_, plain) => {
      await forRules(6, async (rule) => {
        const folder = prepared(rule, {}, plain);
        rmSync(join(folder, '.sops.yaml'));
        const isLeaking = secretsOf(plain).some((secret) => filesIn(folder)['a.yaml']?.includes(secret));

        const outcome = await holdsPromise(folder, () => ichor(folder, 'secrets encrypt a.yaml'));

        expect(outcome.code, outcome.said).toBe(isLeaking ? 0 : 1);
        expect(parse(sops(folder, 'decrypt a.yaml', colleague.identity))).toEqual(parse(plain));
        return undefined;
      });
    },
  );

  test('`init --discover` and a first `apply` leave no secret readable', async () => {
    await forRules(1, async (rule) => {
      const place = await site(machine(51));
      configure(place.folder, rule);
      const init = await holdsPromise(place.folder, () => simulated(place, `${INIT} 1`));
      configure(place.folder, {});
      if (init.code !== 0) await place.ichor(`${INIT} 1`);
      rmSync(join(place.folder, 'secrets.sops.yaml'));
      configure(place.folder, rule);
      const apply = await holdsPromise(place.folder, () => simulated(place, 'apply --yes', /^Created the secrets/));
      expect(apply.code, apply.said).toBe(init.code);

      return apply;
    });
  }, 300_000);

  test('`secrets save` and `rotate` leave no secret readable', async () => {
    const place = await site(machine(51));
    const { folder } = place;
    configure(folder, {}, { 'db.yaml': SECRET });
    await place.ichor(`${INIT} 1`);
    place.edit((file) =>
      Object.assign(file, { bootstrap: { secrets: ['db.yaml'] }, keep: { secrets: ['default/db'] } }),
    );
    await place.ichor('apply --yes');

    await forRules(2, async (rule) => {
      configure(folder, rule, { 'secrets.sops.yaml': sops(folder, 'decrypt secrets.sops.yaml') });
      sops(folder, 'encrypt --in-place secrets.sops.yaml');
      const saved = await holdsPromise(folder, () => simulated(place, `secrets save --age ${own.recipient}`));
      expect(saved.code, saved.said).toBe(0);

      return holdsPromise(folder, () =>
        simulated(place, 'rotate bootstrap-token --yes --confirm interrupt:bootstrap-token,overwrite:secrets'),
      );
    });
  }, 300_000);
});

interface Outcome {
  readonly code: number | null;
  readonly said: string;
}

/** A command that always failed would keep the promise too, so it must succeed under the safe rule. */
async function forRules(generated: number, run: (rule: Rule) => Promise<Outcome | undefined>): Promise<void> {
  for (const rule of [SAFE_RULE, FLUX_RULE, ...(await fc.sample(rules, { numRuns: generated, seed: 1 }))]) {
    const outcome = await run(rule).catch((cause: unknown) => {
      throw new Error(`under the rule ${JSON.stringify(rule)}`, { cause });
    });
    if (outcome !== undefined) expect(rule === SAFE_RULE ? [0] : [0, 4], outcome.said).toContain(outcome.code);
  }
}

async function holdsPromise(folder: string, run: () => Promise<Outcome>): Promise<Outcome> {
  const before = filesIn(folder);
  const outcome = await run();
  const after = filesIn(folder);
  const written = Object.keys({ ...before, ...after }).filter((name) => after[name] !== before[name]);
  const encrypted = written.filter((name) => name.endsWith('.yaml') && /^sops:/m.test(after[name] ?? ''));

  if (outcome.code === 0) expect(encrypted, outcome.said).not.toEqual([]);
  // A run's journal is in `state`.
  else
    expect(
      written.filter((name) => !name.startsWith('state/')),
      outcome.said,
    ).toEqual([]);

  const secrets = [BUNDLE, ...encrypted.map((name) => sops(folder, `decrypt ${name}`))].flatMap(secretsOf);
  const visible = [outcome.said, ...written.map((name) => after[name])].join('\n');
  expect(secrets.filter((secret) => visible.includes(secret))).toEqual([]);
  return outcome;
}

function secretsOf(plain: string): readonly string[] {
  return [
    CANARY,
    btoa(CANARY),
    'AGE-SECRET-KEY',
    ...(/^trustdinfo:/m.test(plain) ? secretValuesOf(parseBundle(plain)) : []),
  ];
}

function prepared(rule: Rule, files: Files, encrypted: string | undefined): string {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  configure(folder.path(), rule, { ...files, ...(encrypted && { 'a.yaml': encrypted }) });
  if (encrypted !== undefined) sops(folder.path(), 'encrypt --in-place a.yaml');
  return folder.path();
}

function configure(folder: string, rule: Rule, files: Files = {}): void {
  const config = stringify({ creation_rules: [{ ...rule, age: `${own.recipient},${colleague.recipient}` }] });
  for (const [name, text] of Object.entries({
    ...files,
    '.sops.yaml': config,
    'home/.config/sops/age/keys.txt': own.identity,
  })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
}

function filesIn(folder: string): Files {
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true }).flatMap((entry) =>
    entry.isFile() ? join(entry.parentPath, entry.name) : [],
  );
  return Object.fromEntries(paths.map((path) => [relative(folder, path), readFileSync(path, 'utf8')]));
}

function sops(cwd: string, words: string, key = own.identity): string {
  return execFileSync(program ?? '', words.split(' '), {
    cwd,
    env: { HOME: cwd, SOPS_AGE_KEY: key },
    encoding: 'utf8',
    stdio: 'pipe',
  });
}

async function ichor(folder: string, words: string): Promise<Outcome> {
  const { code, stdout, stderr } = await runInProcess(
    words.split(' '),
    folder,
    { HOME: join(folder, 'home') },
    { readStdin: async () => CANARY },
  );
  return { code, said: stdout + stderr };
}

/** A command that prints `enough` is interrupted there, and has succeeded. */
async function simulated(place: Site, words: string, enough?: RegExp): Promise<Outcome> {
  const lines: string[] = [];
  const command = runOnSimulation(words.split(' '), {
    ...place,
    onLine(line) {
      lines.push(line);
      if (enough?.test(line) === true) command.kill('SIGINT');
    },
  });
  const code = await command.ended;

  return { code: code === 130 ? 0 : code, said: lines.join('\n') };
}
