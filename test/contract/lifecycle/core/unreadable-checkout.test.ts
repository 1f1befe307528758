/** A checkout that Git cannot vouch for needs a consent to reverse a recorded change exactly, and none for any other edit. */
import { symlinkSync, cpSync, existsSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { gitHistories } from '../../../../src/app/project/git-history.ts';
import { once } from '../../../../src/base/once.ts';
import { getRecord, RECORDS } from '../../../../src/kubernetes/records.ts';
import { consentToken } from '../../../../src/lifecycle/core/index.ts';
import { BREAKING_EDITS } from '../../../support/breaking-edits.ts';
import { CommandFolder } from '../../../support/cli-in-process.ts';
import { broughtUp, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { GitRepository } from '../../../support/git-repository.ts';

const scratch = new CommandFolder();
afterAll(() => scratch.remove());

const BASE = FILE.replace(line('w-1', 21), '').replace('v1.12.11', 'v1.14.1');
const saved = once(() => broughtUp(BASE));
const withPatch = (patch: object, more = '') => ({
  'cluster.yaml': `${BASE}${more}patches: [${JSON.stringify(patch)}]\n`,
});
const sysctls = (values: Record<string, string>) => withPatch({ machine: { sysctls: values } });
const swappiness = (value: string) => sysctls({ 'vm.swappiness': value });

const LOGIN = withPatch(
  {
    apiVersion: 'v1alpha1',
    kind: 'RegistryAuthConfig',
    name: 'registry.test',
    username: 'ci',
    password: '${PASSWORD}',
  },
  'variables: { PASSWORD: { file: password.txt } }\n',
);
const password = (value: string) => ({ ...LOGIN, 'password.txt': `${value}-password\n` });

interface Place {
  readonly folder: string;
  readonly env?: Readonly<Record<string, string>>;
}

let directories = 0;
let seconds = 1_700_000_000;
const newPath = (): string => scratch.path(`checkout-${(directories += 1)}`);

function repository(...clone: readonly string[]): GitRepository {
  return Object.assign(new GitRepository(newPath(), ...clone), { clock: () => (seconds += 60) });
}

function archiveOf({ folder }: Place): Place {
  const copy = newPath();
  cpSync(folder, copy, { recursive: true, filter: (path) => !path.endsWith('.git') });
  return { folder: copy };
}

/** Each makes a checkout of the repository's HEAD. `advice` is how to make it readable. */
const UNREADABLE: readonly { name: string; advice: RegExp; checkOut: (origin: GitRepository) => Place }[] = [
  { name: 'has no .git', advice: /`\.git` directory/, checkOut: archiveOf },
  {
    name: 'belongs to another user',
    advice: /safe\.directory .*checkout-\d+/,
    checkOut: ({ folder }) => ({ folder: repository(folder).folder, env: { GIT_TEST_ASSUME_DIFFERENT_OWNER: '1' } }),
  },
  {
    name: 'has no git program',
    advice: /Install Git/,
    checkOut: ({ folder }) => ({ folder: repository(folder).folder, env: { PATH: '/none' } }),
  },
];

/** The cluster, and the commands that any checkout can run on it. */
async function cluster() {
  const inside = (await saved())();
  const open = ({ folder, env }: Place, options: WorldOptions = {}): Promise<OperatorWorld> => {
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
    const gitHistory = gitHistories({ cwd: folder, env: { PATH: process.env['PATH'], ...env } });
    const secretOf = (): string => (existsSync(join(folder, 'password.txt')) ? read('password.txt').trim() : '');

    return operatorWorld(
      { text: read('cluster.yaml') },
      { inside, gitHistory, secretOf, addonSources: { secret: async () => secretOf() }, ...options },
    );
  };
  const apply = async (place: Place, exit = 0, options: WorldOptions = {}) => {
    const result = await (await open(place, options)).apply();
    expect(result.exit, result.message).toBe(exit);
    return result;
  };
  const consents = async (place: Place) => {
    const { plan } = await (await open(place)).plan();
    expect(plan.steps).not.toEqual([]);
    return (plan.consents ?? []).map(consentToken);
  };

  return { open, apply, consents };
}

const GOING_BACK = [expect.stringMatching(/^downgrade:commit\/[\da-f]{12}$/)];

describe.each(UNREADABLE)('a checkout that $name', { timeout: 300_000 }, ({ advice, checkOut }) => {
  test.each([
    ['a value', swappiness('10'), swappiness('20'), swappiness('30')],
    ['a new setting', swappiness('10'), sysctls({ 'vm.swappiness': '10', 'fs.file-max': '900000' }), undefined],
    [
      'a removal',
      sysctls({ 'vm.swappiness': '10', 'fs.file-max': '900000' }),
      swappiness('10'),
      sysctls({ 'vm.swappiness': '10', 'fs.file-max': '800000' }),
    ],
    ['a password', password('first'), password('second'), password('third')],
  ])('needs the consent to reverse %s, and none for a further edit', async (_, older, newer, further) => {
    const { apply, consents } = await cluster();
    const origin = repository();
    origin.commit(older);
    const stale = checkOut(origin);
    await apply(origin);
    origin.commit(newer);
    await apply(origin);

    expect(await apply(stale, 4)).toMatchObject({ outcomes: [], hint: expect.stringMatching(advice) });

    origin.commit(further ?? sysctls({ 'vm.swappiness': '10', 'fs.file-max': '800000' }));
    expect(await consents(checkOut(origin))).toEqual([]);
  });

  test('is recorded too, and a readable clone that has its files may revert it', async () => {
    const { apply, consents } = await cluster();
    const origin = repository();
    origin.commit(swappiness('10'));
    const stale = checkOut(origin);
    const staleClone = repository(origin.folder);
    await apply(stale);
    origin.commit(swappiness('20'));
    await apply(checkOut(origin));

    expect(await consents(staleClone)).toEqual(GOING_BACK);
    origin.git('revert', '--no-edit', 'HEAD');
    expect(await consents(origin)).toEqual([]);

    const confirmed = await consents(stale);
    expect(confirmed).toEqual(GOING_BACK);
    await apply(stale, 0, { confirmed });
  });
});

describe('a checkout', { timeout: 300_000 }, () => {
  test('that is a shallow clone of a stale branch is refused despite its later date, and a revert is not', async () => {
    const { apply, consents } = await cluster();
    const origin = repository();
    const shallow = (branch: string) => repository('--depth=1', `--branch=${branch}`, `file://${origin.folder}`);
    const first = origin.commit(swappiness('10'));
    await apply(origin);
    origin.commit(swappiness('20'));
    await apply(origin);
    origin.git('revert', '--no-edit', 'HEAD');
    origin.git('checkout', '-b', 'stale', first);
    origin.commit({ 'README.md': 'Hello' });

    expect((await apply(shallow('stale'), 4)).hint).toContain('git fetch --unshallow');
    expect(await consents(shallow('main'))).toEqual([]);
  });

  test.each(['committed', 'uncommitted', 'ignored'])('cannot bring back a password whose file is %s', async (state) => {
    const { apply, consents, open } = await cluster();
    const origin = repository();
    origin.commit({ ...password('first'), '.gitignore': state === 'ignored' ? 'password.txt' : '' });
    const stale = repository(origin.folder);
    stale.write(password('first'));
    await apply(origin);
    origin.write(password('second'));
    if (state === 'committed') origin.commit();
    await apply(origin);

    expect(await consents(stale)).toEqual(GOING_BACK);

    origin.commit();
    origin.commit(password('first'));
    expect(await consents(origin)).toEqual([]);

    const record = await (await open(origin)).withKubernetes(({ objects }) => getRecord(objects, RECORDS.commits));
    expect(JSON.stringify(record)).not.toMatch(new RegExp(`-password|${origin.git('hash-object', 'password.txt')}`));
  });

  test("cannot bring back the GitOps tool's previous token, with or without Git", async () => {
    const { apply, consents } = await cluster();
    const origin = repository();
    const flux = `{ repo: "https://git.example/ops", path: home, credentials: { username: git, password: { file: password.txt } } }`;
    origin.commit({
      'cluster.yaml': `${BASE}scheduling: true\ngitops: { flux: ${flux} }\n`,
      'password.txt': 'first-token',
    });
    const older = [repository(origin.folder), archiveOf(origin)];
    await apply(origin);
    origin.commit({ 'password.txt': 'second-token' });
    await apply(origin);

    for (const place of older) expect(await consents(place)).toEqual(GOING_BACK);

    origin.commit({ 'password.txt': 'third-token' });
    expect(await consents(archiveOf(origin))).toEqual([]);
  });

  test('without version control may be edited back in place, but not be replaced by an older archive', async () => {
    const { apply, consents } = await cluster();
    const directory = archiveOf(repository());
    const write = (value: string, modifiedAt: number): void => {
      writeFileSync(join(directory.folder, 'cluster.yaml'), swappiness(value)['cluster.yaml']);
      utimesSync(join(directory.folder, 'cluster.yaml'), modifiedAt, modifiedAt);
    };
    write('10', 1_000);
    await apply(directory);
    write('20', 2_000);
    await apply(directory);

    write('10', 3_000);
    expect(await consents(directory)).toEqual([]);
    write('10', 1_000);
    expect(await consents(directory)).toEqual(GOING_BACK);
  });

  test('without version control needs the consent if a job has copied older files into it', async () => {
    const { apply, consents } = await cluster();
    const directory = archiveOf(repository());
    const copy = (files: Readonly<Record<string, string>>, modifiedAt: number): void => {
      for (const [name, text] of Object.entries({ ...files, 'secrets.yaml': 'unchanged' })) {
        writeFileSync(join(directory.folder, name), text);
        utimesSync(join(directory.folder, name), modifiedAt, modifiedAt);
      }
    };
    copy(password('first'), 1_000);
    await apply(directory);
    copy(password('second'), 2_000);
    await apply(directory);

    copy(password('first'), 3_000);

    expect(await consents(directory)).toEqual(GOING_BACK);
  });

  test('cannot bring back the password of an earlier commit of a submodule', async () => {
    const { apply, consents } = await cluster();
    const shared = repository();
    const origin = repository();
    const local = ['-c', 'protocol.file.allow=always', 'submodule'];
    shared.commit({ 'password.txt': 'first' });
    origin.git(...local, 'add', shared.folder, 'shared');
    symlinkSync('shared/password.txt', join(origin.folder, 'password.txt'));
    origin.commit({ 'cluster.yaml': password('first')['cluster.yaml'] });

    const stale = repository(origin.folder);
    stale.git(...local, 'update', '--init');
    await apply(origin);
    shared.commit({ 'password.txt': 'second' });
    origin.git('-C', 'shared', 'pull', '--quiet');
    origin.commit();
    await apply(origin);

    expect(await consents(stale)).toEqual(GOING_BACK);
  });

  test.each(['dnsAddress', 'reservation'] as const)('may undo the edit "%s", which failed its test', async (id) => {
    const { apply, consents } = await cluster();
    const stops = 'limits: { onFailure: stop }\n';
    const origin = repository();
    origin.commit({ 'cluster.yaml': `${BASE}${stops}` });
    const older = [repository(origin.folder), archiveOf(origin)];
    await apply(origin);
    origin.commit(withPatch(BREAKING_EDITS[id].patch, stops));
    await apply(origin, 3);

    for (const place of older) expect(await consents(place)).toEqual([]);
  });

  test('may undo an edit whose run was killed after a failed test', async () => {
    const { apply, consents, open } = await cluster();
    const origin = repository();
    origin.commit({ 'cluster.yaml': BASE });
    const older = archiveOf(origin);
    await apply(origin);
    origin.commit(withPatch(BREAKING_EDITS.dnsAddress.patch));

    const kill = new AbortController();
    const world = await open(origin, {
      onEvent: (event) => void (JSON.stringify(event).includes('Ichor repeats the test') && kill.abort()),
    });
    expect((await world.apply(kill.signal)).exit).toBe(130);

    expect(await consents(older)).toEqual([]);
  });

  test('is not taken for current because the record cannot be read', async () => {
    const { apply, open } = await cluster();
    const origin = repository();
    origin.commit(swappiness('10'));
    const stale = repository(origin.folder);
    await apply(origin);
    origin.commit(swappiness('20'));
    await apply(origin);

    (await open(stale)).simulation.faults.add({
      method: 'GET /api/v1/namespaces/kube-system/configmaps/ichor-commits',
      fault: { kind: 'refused', code: 'Internal', message: 'etcdserver: leader changed' },
    });
    const result = await apply(stale, 5);

    expect(result).toMatchObject({ outcomes: [], message: expect.stringContaining('record of applied commits') });
  });
});
