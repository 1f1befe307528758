/** `ichor plan --offline`: from one revision of the file to the next, with no machine, no secret and no network. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runInProcess, type CommandResult } from '../../../test/support/cli-in-process.ts';
import { homeCluster } from '../../../test/support/home-cluster.ts';
import { probed } from '../../../test/support/probed.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-offline-'));
const ichor = (...args: readonly string[]): Promise<CommandResult> => runInProcess(args, folder);
const git = (...args: readonly string[]): unknown =>
  execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.org', ...args], { cwd: folder });

function write(more: string, nameserver = '1.1.1.1'): void {
  const text = homeCluster({ workers: 1, more }).replace('[1.1.1.1]', `[${nameserver}]`);
  writeFileSync(join(folder, 'cluster.yaml'), text);
}

beforeAll(() => {
  write('patches: [{ machine: { sysctls: { vm.swappiness: "1" } } }]\n');
  git('init', '-q');
  git('add', '.');
  git('commit', '-qm', 'first');
});
afterAll(() => rmSync(folder, { recursive: true }));

test('an unchanged revision gives an empty plan that lists the secrets it did not compare', async () => {
  const same = await ichor('plan', '--offline', '--since', 'HEAD', '-o', 'json');

  expect(same.code, same.stderr).toBe(0);
  expect(JSON.parse(same.stdout)).toMatchObject({
    secrets: 'not compared',
    notCompared: expect.arrayContaining(['machine.token', 'cluster.ca.key']),
    plan: { steps: [], differences: [] },
  });
});

test.each(['text', 'markdown'])('a plan as %s does not list the fields of the secrets bundle', async (output) => {
  const { stdout } = await ichor('plan', '--offline', '--since', 'HEAD', '-o', output);

  expect(stdout).not.toContain('Not compared');
});

test('a plan for selected nodes makes no claim about the others', async () => {
  const { stdout } = await ichor('plan', '--offline', '--since', 'HEAD', '--node', 'w-1');

  expect(stdout).toContain('Nothing to do: every selected node matches the file.');
});

test('changed and removed settings become steps, and the exit code signals pending changes', async () => {
  write('patches: [{ machine: { sysctls: { vm.max_map_count: "262144" } } }]\n', '9.9.9.9');

  const { code, stdout } = await ichor('plan', '--offline', '--since', 'HEAD', '--node', 'w-1', '-o', 'markdown');

  expect(code).toBe(2);
  expect(stdout).toContain('change the network of w-1: ');
  expect(stdout).toContain('pods, PodDisruptionBudgets, storage');
  expect(stdout).toContain('without machine.sysctls.vm.swappiness, machine.sysctls.vm.max_map_count = 262144');
});

test('two revisions are compared, even if the file is not in the working tree', async () => {
  write('patches: [{ machine: { sysctls: { vm.swappiness: "2" } } }]\n');
  git('commit', '-qam', 'second');
  rmSync(join(folder, 'cluster.yaml'));

  const { code, stdout, stderr } = await ichor('plan', '--offline', '--since=HEAD~', '--until=HEAD', '-o', 'markdown');
  git('checkout', '-q', 'cluster.yaml');

  expect(code, stderr).toBe(2);
  expect(stdout).toContain('machine.sysctls.vm.swappiness = 2');
});

test('a redacted value is still compared if both revisions have it', async () => {
  const withProxy = (host: string): void =>
    write(`patches: [{ machine: { env: { http_proxy: "http://${host}:3128" } } }]\n`);
  withProxy('a.example');
  git('commit', '-qam', 'proxy');
  withProxy('b.example');

  const { code, stdout } = await ichor('plan', '--offline', '--since', 'HEAD', '-o', 'json');

  expect(code).toBe(2);
  expect(stdout).not.toContain('.example');
});

const WORKER =
  'w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: W1 } }, volumes: { data: { size: 40GB, disk: nvme } } }';

test.each([
  ['shrinking a volume destroys data', ['40GB', '20GB'], 2, '**destroys**'],
  [
    'a taint of a worker is written',
    ['role: worker,', 'role: worker, taints: { d: NoExecute },'],
    2,
    'which evicts pods',
  ],
  [
    'a newer Kubernetes is an upgrade',
    ['v1.36.3', 'v1.36.4'],
    2,
    'kube-apiserver, kube-controller-manager, kube-scheduler, kubelet on cp-1',
  ],
  ['another name is a rename', ['w-1:', 'w-9:'], 2, '--confirm rename:w-9'],
  ['a changed MAC means a different machine', ['00:00:11"', '00:00:99"'], 4, 'switch the old machine off first'],
  ['a node deleted from the file gets a hint to run `ichor remove`', [`  ${WORKER}\n`, ''], 4, 'ichor remove w-1'],
])('as on running nodes, %s', async (_, [from = '', to = ''], code, text) => {
  const before = homeCluster({ controlPlanes: 1 }).replace('nodes:\n', `nodes:\n  ${WORKER}\n`);
  writeFileSync(join(folder, 'other.yaml'), before);
  git('add', 'other.yaml');
  git('commit', '-q', '--allow-empty', '-m', 'other');
  writeFileSync(join(folder, 'other.yaml'), before.replace(from, to));

  const plan = await ichor('plan', 'other.yaml', '--offline', '--since', 'HEAD', '-o', 'markdown');

  expect(plan.stdout, plan.stderr).toContain(text);
  expect(plan.stdout).not.toContain('reinstall');
  expect(plan.code).toBe(code);
});

const userVolume = (settings: object): string =>
  `patches: [${JSON.stringify({ apiVersion: 'v1alpha1', kind: 'UserVolumeConfig', name: 'data', ...settings })}]\n`;
const ON_A_DISK = { provisioning: { diskSelector: { match: '!system_disk' } } };
const VOLUMES = {
  'the directory of local-path': 'features: { local-path: { install: true } }\n',
  'a directory': userVolume({ volumeType: 'directory' }),
  'a whole disk': userVolume({ volumeType: 'disk', ...ON_A_DISK }),
  'a partition': userVolume({ provisioning: { ...ON_A_DISK.provisioning, minSize: '1GiB', maxSize: '1GiB' } }),
};

async function planOfEdit(before: string, after: string): Promise<CommandResult> {
  writeFileSync(join(folder, 'volumes.yaml'), homeCluster({ controlPlanes: 1, more: before }));
  git('add', 'volumes.yaml');
  git('commit', '-q', '--allow-empty', '-m', 'volumes');
  writeFileSync(join(folder, 'volumes.yaml'), homeCluster({ controlPlanes: 1, more: after }));

  return ichor('plan', 'volumes.yaml', '--offline', '--since', 'HEAD', '-o', 'markdown');
}

test.each(Object.entries(VOLUMES))('an unchanged file with %s plans nothing', async (_, more) => {
  const { code, stdout, stderr } = await planOfEdit(more, more);

  expect(code, stdout + stderr).toBe(0);
});

test.each([
  ['a directory', 'a partition'],
  ['a whole disk', 'a partition'],
  ['a partition', 'a whole disk'],
] as const)('an edit that turns %s into %s says so', async (from, to) => {
  const { stdout, stderr } = await planOfEdit(VOLUMES[from], VOLUMES[to]);

  expect(stdout + stderr).toContain(`changes from ${from} to ${to}`.replace('whole ', ''));
});

test.each([
  ['file system', { filesystem: { type: 'ext4' } }, 'ext4'],
  ['encryption', { encryption: { provider: 'luks2', keys: [{ slot: 0, nodeID: {} }] } }, 'encryption is being enabled'],
])('a new %s of a volume without a size is not planned as harmless', async (_, settings, why) => {
  const edited = userVolume({ volumeType: 'disk', ...ON_A_DISK, ...settings });

  const { stdout } = await planOfEdit(VOLUMES['a whole disk'], edited);

  expect(stdout).toContain('**destroys**');
  expect(stdout).toContain(why);
});

test('a renamed worker that is known only by its serial number gets its new taint', async () => {
  const worker = WORKER.replace('mac: "00:23:24:00:00:11"', 'serial: PF1');
  const before = homeCluster({ controlPlanes: 1 }).replace('nodes:\n', `nodes:\n  ${worker}\n`);
  writeFileSync(join(folder, 'other.yaml'), before);
  git('add', 'other.yaml');
  git('commit', '-qm', 'by serial');
  writeFileSync(join(folder, 'other.yaml'), before.replace('w-1: {', 'w-9: { taints: { d: NoExecute },'));

  const plan = await ichor('plan', 'other.yaml', '--offline', '--since', 'HEAD', '-o', 'markdown');

  expect(plan.stdout, plan.stderr).toContain('which evicts pods');
});

test.each([
  [['--offline', '--since', 'HEAD', '--prune'], 'needs the running nodes'],
  [['--offline'], 'needs --observation FILE or --since REVISION'],
  [['--since', 'HEAD'], 'require --offline'],
  [['--offline', '--since', 'HEAD', '--out', 'plan.json'], 'cannot be applied'],
  [['--offline', '--since=--output=x'], 'cannot find the revision'],
  [['--offline', '--observation', 'cluster.yaml'], 'is not an observation'],
])('%j is refused', async (args, why) => {
  const { code, stderr } = await ichor('plan', ...args);

  expect([code, stderr]).toEqual([1, expect.stringContaining(why)]);
});

test('a file that Talos would refuse gets no plan', async () => {
  write('patches: [{ machine: { nodeLabels: { "bad label!": x } } }]\n');

  const { code, stdout, stderr } = await ichor('plan', '--offline', '--since', 'HEAD');

  expect([code, stdout, stderr]).toEqual([1, '', expect.stringContaining('label-form')]);
});

test.each([
  ['nothing', ['', ''], 0, []],
  ['the version of the CNI', ['1.19.6', '1.20.0'], 2, probed(['install-addon/cni'])],
  ['the path in Git', ['path: a', 'path: b'], 2, probed(['install-addon/gitops'])],
])('installed add-ons get steps only if they change: %s', async (_, [from = '', to = ''], code, steps) => {
  const more = 'gitops: { flux: { repo: "https://git.lan/ops", path: a } }\n';
  const before = homeCluster({ workers: 1, more }).replace(
    'nameservers:',
    'cni: { cilium: { version: 1.19.6 } }, nameservers:',
  );
  writeFileSync(join(folder, 'addons.yaml'), before);
  git('add', 'addons.yaml');
  git('commit', '-q', '--allow-empty', '-m', 'add-ons');
  writeFileSync(join(folder, 'addons.yaml'), before.replace(from, to));

  const plan = await ichor('plan', 'addons.yaml', '--offline', '--since', 'HEAD', '-o', 'json');

  expect(plan.code, plan.stderr).toBe(code);
  expect(JSON.parse(plan.stdout).plan.steps.map(({ id }: { id: string }) => id)).toEqual(steps);
});

test('a plan shows outcomes and the warnings that are new; --verbose shows the steps', async () => {
  write(
    'patches: [{ machine: { sysctls: { vm.swappiness: "2" } } }]\nimage: { extensions: [qemu-guest-agent] }\nannotations:\n',
  );

  const brief = await ichor('plan', '--offline', '--since', 'HEAD');
  const verbose = await ichor('plan', '--offline', '--since', 'HEAD', '--verbose');

  expect(brief.stdout).toMatch(
    /~ all 4 nodes +add extension qemu-guest-agent\n(.*\n)?.*vm\.swappiness:.* 2 +no restart\n/,
  );
  expect(brief.stderr).toMatch(/warning: .*qemu-guest-agent/);
  expect(brief.stderr).toContain('null-removes-nothing');
  expect(verbose.stdout).toMatch(/# +NODE +STEP +IMPACT +AFTER +BECAUSE/);
  expect(verbose.stderr).toContain('null-removes-nothing');
});

test('a changed SOPS file is named without its key, and the plan exits with 2', async () => {
  const encrypted = (data: string): void =>
    writeFileSync(
      join(folder, 'variables.sops.yaml'),
      `TEXT: ENC[AES256_GCM,data:${data},iv:aa==,tag:aa==,type:str]\nsops:\n  mac: ENC[AES256_GCM,data:${data},iv:aa==,tag:aa==,type:str]\n  version: 3.10.0\n`,
    );
  const plan = (...more: readonly string[]) => ichor('plan', '--offline', '--since', ...more);
  write(
    'variables: { TEXT: { sops: "variables.sops.yaml#TEXT" } }\npatches: [{ machine: { env: { A: "${TEXT}" } } }]\n',
  );
  encrypted('b2xk');
  git('add', '.');
  git('commit', '-qm', 'a variable');
  expect(await plan('HEAD')).toMatchObject({ code: 0 });

  encrypted('bmV3');

  for (const output of ['text', 'markdown', 'json']) {
    const { code, stdout, stderr } = await plan('HEAD', '-o', output);
    expect(code).toBe(2);
    expect(output === 'text' ? stderr : stdout).toContain('variables.sops.yaml');
    expect(stdout).not.toMatch(/nothing to/i);
  }

  expect(await plan('HEAD', '--until', 'HEAD')).toMatchObject({ code: 0 });
  git('commit', '-qam', 'a new value');
  expect(await plan('HEAD~', '--until', 'HEAD')).toMatchObject({ code: 2 });
});

test.each(['text', 'markdown'])(
  'a plan as %s shows a label whatever its name, and only the edit of a pod',
  async (output) => {
    const file = (word: string): string => {
      const spec = { containers: [{ name: 'main', image: 'unchanged:1', args: [word] }] };
      const pods = [{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'helper' }, spec }];
      return `labels: { example.com/auth: ${word}-label }\npatches: ${JSON.stringify([{ machine: { pods } }])}\n`;
    };
    write(file('first'));
    git('commit', '--allow-empty', '-qam', 'a pod');
    write(file('second'));

    const { stdout } = await ichor('plan', '--offline', '--since', 'HEAD', '-o', output);

    expect(stdout).toMatch(/containers\[main\]\.args.*second/);
    expect(stdout).toContain('second-label');
    expect(stdout).not.toMatch(/unchanged:1|Not compared.*example\.com|, ,/);
  },
);
