/** A Secret of the bootstrap chain that Git would commit in the clear: what `check` says, and which runs stop. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { addonSources, addonsOfSimulation } from '../../../src/app/runs/addon-sources.ts';
import { systemDisksToken } from '../../../src/lifecycle/core/consent/consent.ts';
import { operations } from '../../../src/lifecycle/subjects.ts';
import type { Finding } from '../../../src/spec/finding.ts';
import { CommandFolder, silentContext } from '../../support/cli-in-process.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';

const { signal } = new AbortController();
const RULE = 'bootstrap-secret-in-clear';
const PLACE = 'bootstrap/login.yaml';
const FILE = `${fileOf({ controlPlanes: 1 })}bootstrap: { secrets: [${PLACE}] }\n`;
const ACCEPT = `accept: [{ rule: ${RULE}, reason: git-crypt }]\n`;
const ENV = { PATH: process.env['PATH'] ?? '' };
const SOPS = 'sops: { lastmodified: "2026-01-01T00:00:00Z" }\n';
const SEALED = '"ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]"';
const secret = (data: string): string => `apiVersion: v1\nkind: Secret\nmetadata: { name: login }\n${data}\n`;
const CLEAR = secret('stringData: { password: q7x2-k9v4 }');

function repository(content = CLEAR, script = 'git init -q'): CommandFolder {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  mkdirSync(folder.path('bootstrap'));
  writeFileSync(folder.path(PLACE), content);
  writeFileSync(folder.path('cluster.yaml'), FILE);
  execFileSync('sh', ['-c', script], { cwd: folder.path(), env: ENV });

  return folder;
}

async function checked(folder: CommandFolder, env: Record<string, string> = ENV): Promise<readonly Finding[]> {
  const { stdout } = await folder.run(['check', '-o', 'json'], env);
  expect(stdout).not.toContain('q7x2');
  const { findings }: { findings: Finding[] } = JSON.parse(stdout);
  return findings.filter(({ rule }) => rule === RULE || rule.startsWith('accept-'));
}

const IGNORE = 'git init -q && echo /bootstrap/ > .gitignore';

test.each([
  ['untracked', 1, CLEAR, 'git init -q'],
  ['staged, and ignored too late', 1, CLEAR, `git init -q && git add . && ${IGNORE}`],
  ['in base64', 1, secret('data: { password: cTd4Mg== }'), 'git init -q'],
  ['missed by the rule of SOPS', 1, CLEAR + SOPS, 'git init -q'],
  ['ignored', 0, CLEAR, IGNORE],
  ['ignored by this clone', 0, CLEAR, 'git init -q && mkdir -p .git/info && echo login.yaml > .git/info/exclude'],
  ['in no repository', 0, CLEAR, 'true'],
  ['encrypted', 0, secret(`data: { a: ${SEALED} }\nstringData: { b: ${SEALED}, c: "" }`) + SOPS, 'git init -q'],
  ['only a user name', 0, secret('stringData: { username: git }'), 'git init -q'],
])('a Secret that is %s gets %i warnings', async (_, count, content, script) => {
  const warning = { severity: 'warning', message: expect.stringContaining(`${PLACE} has the Secret login`) };

  expect(await checked(repository(content, script))).toMatchObject(count === 0 ? [] : [warning]);
});

test('a link to a file outside the repository gets no warning', async () => {
  const folder = repository(CLEAR, `git init -q && rm ${PLACE}`);
  symlinkSync(repository(CLEAR, 'true').path(PLACE), folder.path(PLACE));

  expect(await checked(folder)).toEqual([]);
});

test("a hook's variables do not hide .gitignore, and a missing Git gets the safe answer", async () => {
  const folder = repository(CLEAR, IGNORE);

  expect(await checked(folder, { ...ENV, GIT_DIR: folder.path('.git') })).toEqual([]);
  expect(await checked(folder, { PATH: folder.path() })).toMatchObject([
    { message: expect.stringContaining('cannot say') },
  ]);
});

test('`check` counts an accepted warning as used', async () => {
  const folder = repository();
  writeFileSync(folder.path('cluster.yaml'), FILE + ACCEPT);

  expect(await checked(folder)).toMatchObject([{ rule: RULE, severity: 'notice', accepted: 'git-crypt' }]);
});

/** Simulated machines, with the files and checks that a command has for real or for simulated ones. */
async function open(text: string, options: WorldOptions = {}, isReal = true): Promise<OperatorWorld> {
  const files = { [PLACE]: CLEAR };
  const cluster = await loadSound({ 'cluster.yaml': text, ...files });
  const { context } = silentContext(repository().path(), ENV);
  const { readFile, checkSecretFile } = isReal
    ? addonSources(context, cluster)
    : addonsOfSimulation(context, cluster, 'world.json');

  return operatorWorld(
    { text, files },
    { ...options, addonSources: { readFile, ...(checkSecretFile && { checkSecretFile }) } },
  );
}

const STOPPED = {
  exit: 4,
  message: expect.stringMatching(/unsafe: .*in the clear/),
  hint: expect.stringContaining(RULE),
};

test('a first apply stops before any change, unless the file accepts the warning', async () => {
  const inside = await open(FILE);

  expect(await inside.apply()).toMatchObject(STOPPED);
  expect(inside.changes()).toEqual([]);
  expect(await (await open(FILE + ACCEPT, { inside })).apply()).toMatchObject({ exit: 0 });
});

test('a simulation is not stopped, and later only the runs that install the Secret are', async () => {
  const inside = await open(FILE, {}, false);
  expect(await inside.apply()).toMatchObject({ exit: 0 });
  const edited = `${FILE}patches: [{ machine: { sysctls: { fs.file-max: "1000" } } }]\n`;
  const world = await open(edited, { inside, confirmed: [systemDisksToken(inside.cluster.name)] });

  expect(await world.apply()).toMatchObject({ exit: 0, plan: { findings: [] } });
  const before = world.changes();
  expect(await world.using((opened) => opened.run(operations.rebuildAll(), {}, signal))).toMatchObject(STOPPED);

  await world.withKubernetes(async ({ objects }) => {
    const address = { apiVersion: 'v1', plural: 'secrets', namespace: 'default', name: 'login' };
    await objects.remove(address, (await objects.get(address))?.metadata.uid ?? '');
  });
  expect(await world.apply()).toMatchObject(STOPPED);
  expect(world.changes()).toEqual(before);
});
