/** A load balancer outside of the cluster: every list that names the control planes comes from the file, and the real programs take what is written. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { Sandbox } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { noteSkip } from '../support/real.ts';

const PROGRAMS = [
  { balancer: 'haproxy', command: ['haproxy', '-c', '-f', 'balancer.cfg'], before: '' },
  {
    balancer: 'nginx',
    command: ['nginx', '-t', '-q', '-g', 'error_log stderr; pid nginx.pid;', '-p', '.', '-c', 'balancer.cfg'],
    before: 'load_module /usr/lib/nginx/modules/ngx_stream_module.so;\nevents {}\n',
  },
] as const;

describe('a load balancer outside of the cluster', () => {
  const sandbox = new Sandbox();
  const file = (name: string, controlPlanes: number): void =>
    writeFileSync(
      sandbox.path(name),
      homeCluster({ controlPlanes, workers: 1 }).replace(
        'endpoint: https://10.0.4.100:6443',
        'endpoint: { url: "https://api.home.example:6443", outside: "haproxy on nuc" }',
      ),
    );
  const stdout = async (...words: readonly string[]): Promise<string> => {
    const result = await sandbox.run(words);
    if (result.code !== 0) throw new Error(result.stderr);
    return result.stdout;
  };

  beforeAll(async () => {
    file('three.yaml', 3);
    file('four.yaml', 4);
    await sandbox.writeSecrets();
  });
  afterAll(() => sandbox.remove());

  it('a control plane that is added to the file is in every list made from it, and has the names that the others have', async () => {
    const of = async (name: string) => ({
      backends: JSON.parse(await stdout('export', 'balancer', '--file', name, '--output', 'json')).backends.map(
        ({ host }: { readonly host: string }) => host,
      ),
      haproxy: (await stdout('export', 'balancer', '--file', name)).match(/10\.0\.4\.\d+:6443/g),
      nginx: (await stdout('export', 'balancer', '--file', name, '--for', 'nginx')).match(/10\.0\.4\.\d+:6443/g),
      talosconfig: parse(await stdout('talosconfig', '--file', name, '--print')).contexts.home.endpoints,
    });
    const three = ['10.0.4.101', '10.0.4.102', '10.0.4.103'];
    const four = [...three, '10.0.4.104'];
    const expected = (hosts: readonly string[]) => {
      const withPort = hosts.map((host) => `${host}:6443`);
      return { backends: hosts, haproxy: withPort, nginx: withPort, talosconfig: hosts };
    };

    expect(await of('three.yaml')).toEqual(expected(three));
    expect(await of('four.yaml')).toEqual(expected(four));
    const names = await Promise.all(
      ['cp-1', 'cp-4'].map(async (node) => {
        const text = await stdout('render', '--file', 'four.yaml', '--node', node);
        const [config] = parseAllDocuments(text, { logLevel: 'silent' }).map((document) => document.toJS());
        return config.cluster.apiServer.certSANs;
      }),
    );
    expect(names[0]).toContain('api.home.example');
    expect(names[1]).toEqual(names[0]);
  });

  for (const { balancer, command, before } of PROGRAMS) {
    const isThere = spawnSync(command[0], ['-v']).status === 0;
    if (!isThere && (process.env['CI'] === 'true' || process.env['ICHOR_TEST_REAL'] === '1'))
      throw new Error(`${command[0]} is not installed: run \`npm run test:setup\``);

    if (!isThere) noteSkip(`needs ${command[0]}, which is not installed: run \`npm run test:setup\``);

    it.runIf(isThere)(`the real ${balancer} takes its config`, async () => {
      writeFileSync(
        sandbox.path('balancer.cfg'),
        `${before}${await stdout('export', 'balancer', '--file', 'four.yaml', '--for', balancer)}`,
      );

      const [program, ...args] = command;
      const result = spawnSync(program, args, { cwd: sandbox.folder, encoding: 'utf8' });

      expect(result.status, result.stdout + result.stderr).toBe(0);
      expect(result.stderr).not.toMatch(/warn|alert/i);
    });
  }
});
