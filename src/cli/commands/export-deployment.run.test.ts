import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { CommandFolder, runInProcess } from '../../../test/support/cli-in-process.ts';
import { noteSkip } from '../../../test/support/real.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());
const IMAGE = ['--image', 'registry.example/ichor:1'];

async function objectsOf(...args: readonly string[]) {
  const { stdout } = await folder.run(['export', 'deployment', ...IMAGE, ...args]);
  return Object.fromEntries(parseAllDocuments(stdout).map((one) => [one.toJS().kind, one.toJS()]));
}

test('the pods get the arguments as typed, spread over nodes, and never block a drain', async () => {
  const { Deployment, PodDisruptionBudget } = await objectsOf(
    '--replicas',
    '1',
    '--',
    '--interval',
    '60',
    'a$(HOME).yaml',
  );

  const { containers, topologySpreadConstraints, volumes } = Deployment.spec.template.spec;
  expect(containers[0].args).toEqual(['watch', '--listen', '0.0.0.0:9750', '--interval', '60', 'a$$(HOME).yaml']);
  expect(topologySpreadConstraints).toMatchObject([{ topologyKey: 'kubernetes.io/hostname' }]);
  expect(volumes).toContainEqual({ name: 'files', secret: { secretName: 'ichor-clusters', defaultMode: 0o440 } });
  expect(PodDisruptionBudget.spec).toMatchObject({ maxUnavailable: 1, selector: Deployment.spec.selector });
});

test('with --git no files are mounted, and with a certificate the probes use TLS', async () => {
  const { Deployment } = await objectsOf('--', '--git', 'https://git.example/ops', '--tls-cert', 'a', '--tls-key', 'b');

  const { containers, volumes } = Deployment.spec.template.spec;
  expect(volumes).toMatchObject([{ name: 'home' }, { name: 'tmp' }]);
  expect(containers[0].livenessProbe.httpGet.scheme).toBe('HTTPS');
});

test.each([[['--git', 'ssh://git@git.example/ops']], [['--git=git@git.example:ops.git']]])(
  'with %j the pods get a key for SSH',
  async (words) => {
    const { containers, volumes } = (await objectsOf('--', ...words)).Deployment.spec.template.spec;

    expect(volumes).toContainEqual({ name: 'ssh', secret: { secretName: 'ichor-ssh', defaultMode: 0o440 } });
    expect(containers[0].env).toContainEqual({
      name: 'GIT_SSH_COMMAND',
      value: expect.stringContaining('/ssh/identity'),
    });
  },
);

test.each([
  [[], '--image is missing'],
  [[...IMAGE, '--namespace', 'kube-system'], 'a dedicated namespace'],
  [[...IMAGE, '--replicas', '0'], 'a number from 1 to 99'],
  [[...IMAGE, '--', '--aply'], 'has no flag --aply'],
  [[...IMAGE, '--', '--listen=0.0.0.0:80'], 'the manifests set --listen'],
  [[...IMAGE, '--', '--git', 'https://me:hunter2@git.example/ops'], 'has credentials in its URL'],
  [[...IMAGE, '--', '--webhook', 'slack=https://hooks.example/hunter2'], 'slack webhook'],
  [['--for', 'systemd', '--replicas', '2'], '--replicas applies only to Kubernetes'],
  [['--for', 'systemd', '--', 'a\nExecStartPre=/bin/true'], 'control character'],
])('%j is refused', async (args, why) => {
  const { code, stdout, stderr } = await folder.run(['export', 'deployment', ...args]);

  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  expect(stderr).toContain(why);
  expect(stderr).not.toContain('hunter2');
});

const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0;
if (!hasSystemd) noteSkip('needs systemd-analyze: install the package systemd');

test.skipIf(!hasSystemd)('systemd accepts the unit, even with special characters in paths', async () => {
  const odd = folder.path('my 100% "$clusters"');
  mkdirSync(odd);
  const words = ['export', 'deployment', '--for', 'systemd', '--', '--interval', '60', 'a b%n$c.yaml'];
  const { stdout } = await runInProcess(words, odd, { XDG_STATE_HOME: odd });
  writeFileSync(folder.path('ichor-watch.service'), stdout);

  const verdict = spawnSync(
    'systemd-analyze',
    ['verify', '--man=no', '--recursive-errors=no', folder.path('ichor-watch.service')],
    { encoding: 'utf8' },
  );

  expect(stdout).toContain('watch --interval 60 "a b%%n$$c.yaml"');
  expect([verdict.status, verdict.stderr]).toEqual([0, '']);
});

test('with --talosconfig the pods mount the client configs, and need no key', async () => {
  const words = ['--', '--talosconfig', '/home/kim/reader', '--kubeconfig=../kube.yaml', '--heartbeat', 'env:PING'];
  const { stdout } = await folder.run(['export', 'deployment', ...IMAGE, ...words]);
  const { containers, volumes } = (await objectsOf(...words)).Deployment.spec.template.spec;

  expect(containers[0].args.slice(3, 6)).toEqual(['--talosconfig', 'talosconfig', '--kubeconfig=kubeconfig']);
  expect(volumes).toContainEqual({ name: 'files', secret: { secretName: 'ichor-access', defaultMode: 0o440 } });
  expect(stdout).toMatch(/ichor-access --from-file '?talosconfig=\/home\/kim\/reader'? --from-file '?kubeconfig=/);
  expect(stdout).not.toContain('SOPS');
});

test.each([
  ['--talosconfig reader --apply', 'cannot be combined with --talosconfig'],
  ['--talosconfig reader cluster.yaml', 'cannot be combined with the cluster file'],
  ['--kubeconfig reader', 'no effect without --talosconfig'],
  ['--test-alert', 'exits at once'],
  ['--heartbeat https://ping.example/5f0c', 'is a secret'],
])('a service with %s is refused', async (words, reason) => {
  const { code, stderr } = await folder.run(['export', 'deployment', ...IMAGE, '--', ...words.split(' ')]);

  expect([code, stderr]).toEqual([1, expect.stringContaining(reason)]);
});
