/** The real Renovate with the exported config, on a local folder. It runs on request, since the install is large. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { delimiter } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { fieldsOf } from '../../src/base/record.ts';
import { CommandFolder } from '../support/cli-in-process.ts';
import { SOUND } from '../support/cluster-file.ts';
import { provideRenovate } from '../support/renovate.ts';

interface Dependency {
  readonly datasource: string;
  readonly depName: string;
  readonly currentValue: string;
  readonly updates?: readonly { readonly newValue: string; readonly branchName: string }[];
}

function newFolder(): CommandFolder {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  return folder;
}

/** Writes the file and the config, and adds the comments that the command asks for, as a user would. */
async function configure(folder: CommandFolder, text: string): Promise<void> {
  writeFileSync(folder.path('cluster.yaml'), text);
  const { stdout, stderr, code } = await folder.run(['export', 'renovate']);
  expect(code, stderr).toBe(0);

  writeFileSync(folder.path('renovate.json'), stdout);
  const lines = text.split('\n');
  for (const [, line, comment = ''] of stderr.matchAll(/cluster\.yaml:(\d+) +(# renovate.*)/g))
    lines[Number(line) - 1] = `${comment}\n${lines[Number(line) - 1]}`;
  writeFileSync(folder.path('cluster.yaml'), lines.join('\n'));
}

async function run(folder: CommandFolder, program: string, ...args: string[]): Promise<string> {
  const home = newFolder().path();
  const PATH = [...provideRenovate(), process.env['PATH']].join(delimiter);
  const env = { PATH, HOME: home, TMPDIR: home, LOG_LEVEL: 'debug', LOG_FORMAT: 'json', RENOVATE_X_IGNORE_RE2: 'true' };
  return (await promisify(execFile)(program, args, { cwd: folder.path(), env, maxBuffer: 2 ** 26 })).stdout;
}

async function dependencies(folder: CommandFolder, stage: 'extract' | 'lookup'): Promise<readonly Dependency[]> {
  const log = await run(folder, 'renovate', '--platform=local', `--dry-run=${stage}`);
  const line = log.split('\n').find((one) => /"msg":"(Extracted dependencies|packageFiles with updates)"/.test(one));
  expect(line, log).toBeDefined();
  const { packageFiles, config } = JSON.parse(line ?? '');
  return (packageFiles ?? config).regex.flatMap((file: { deps: Dependency[] }) => file.deps);
}

describe.runIf(process.env['ICHOR_TEST_RENOVATE'] === '1')('Renovate', { timeout: 900_000 }, () => {
  test('it accepts the config, and finds each version of a new file with add-ons once', async () => {
    const folder = newFolder();
    const { stdout } = await folder.run(['init', '--print', '--talos', 'v1.13.9', '--kubernetes', 'v1.36.3']);
    const cni = '  cni: { cilium: { version: "1.20.5", repository: "oci://registry.example/charts" } }';
    const more = `gitops: { argocd: { version: 9.0.3 } } # renovate: datasource=helm depName=argo-cd
features: { metrics-server: { install: { version: 0.8.0 } } }
`;
    await configure(folder, stdout.replace(/^ {2}cni: .*/m, cni) + more);

    await run(folder, 'renovate-config-validator', '--strict');
    const found = await dependencies(folder, 'extract');

    expect(found.map(({ datasource, depName, currentValue }) => `${datasource} ${depName} ${currentValue}`)).toEqual([
      'github-releases siderolabs/talos v1.13.9',
      'docker ghcr.io/siderolabs/kubelet v1.36.3',
      'docker registry.example/charts/cilium 1.20.5',
      'github-releases kubernetes-sigs/metrics-server 0.8.0',
      'helm argo-cd 9.0.3',
    ]);
  });

  test('it proposes the patch release and each minor of Cilium on separate branches', async () => {
    const cilium = ['1.21.0-rc.1', '1.20.5', '1.19.11', '1.18.17', '1.18.1'].map((version) => ({ version, urls: [] }));
    const server = createServer((_, response) => response.end(JSON.stringify({ entries: { cilium } })));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const repository = `http://127.0.0.1:${String(fieldsOf(server.address())['port'])}`;
    const folder = newFolder();
    writeFileSync(folder.path('base.yaml'), SOUND);
    await configure(
      folder,
      `extends: base.yaml\nnetwork: { cni: { cilium: { version: 1.18.1, repository: "${repository}" } } }\n`,
    );

    const updates = (await dependencies(folder, 'lookup')).flatMap((one) => one.updates ?? []);

    expect(updates.map(({ newValue }) => newValue)).toEqual(['1.18.17', '1.19.11', '1.20.5']);
    expect(new Set(updates.map(({ branchName }) => branchName)).size).toBe(3);
  });
});
