/** The real Helm, as Ichor finds it on the PATH and as a person uses it on the cluster; and a repository of charts for both. */
import { execFile } from 'node:child_process';
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { basename, delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { RealKubernetes } from '../../support/real-kubernetes.ts';
import { real } from '../../support/real.ts';
import type { Helm } from '../../../src/addons/helm/port.ts';
import { createHelm } from '../../../src/addons/helm/program.ts';

export interface HelmProgram {
  readonly helm: Helm;
  /** With it on the PATH. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** In kube-system of the cluster; resolves with what it prints. */
  run(...args: readonly string[]): Promise<string>;
}

export interface ChartRepository {
  readonly url: string;
  close(): Promise<void>;
}

export function helmFor(kubernetes: RealKubernetes | undefined, name = 'helm'): HelmProgram | undefined {
  const path = real(name);
  if (path === undefined || kubernetes === undefined) return undefined;

  const env = { ...process.env, PATH: `${dirname(path)}${delimiter}${process.env['PATH'] ?? ''}` };
  const place = ['--kubeconfig', kubernetes.kubeconfig, '--namespace', 'kube-system'];
  const { credentials } = kubernetes;
  const helm = createHelm({
    env,
    folder: process.cwd(),
    accessTo: (socket) => ({ socket, credentials }),
  });

  return { env, helm, run: (...args) => call(env, [...args, ...place]) };
}

/** Serves the packed charts over HTTP, as a project publishes them. */
export async function publishCharts(
  { env }: Pick<HelmProgram, 'env'>,
  charts: readonly string[],
  otherVersions: readonly string[] = [],
): Promise<ChartRepository> {
  const folder = await mkdtemp(join(tmpdir(), 'ichor-repository-'));
  const server = createServer((request, response) => {
    readFile(join(folder, basename(request.url ?? ''))).then(
      (content) => response.end(content),
      () => response.writeHead(404).end(),
    );
  });
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  const url = `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
  await call(env, ['package', ...charts, '--destination', folder]);

  for (const version of otherVersions)
    for (const chart of charts)
      await call(env, ['package', await copyAs(version, chart, folder), '--destination', folder]);

  await call(env, ['repo', 'index', folder, '--url', url]);
  return {
    url,
    async close() {
      server.close();
      await rm(folder, { recursive: true });
    },
  };
}

/** Replaces the chart's version in all its files. */
async function copyAs(version: string, chart: string, folder: string): Promise<string> {
  const copy = join(folder, version, basename(chart));
  await cp(chart, copy, { recursive: true });
  const [, own = ''] = /^version: (.*)/m.exec(await readFile(join(copy, 'Chart.yaml'), 'utf8')) ?? [];
  for (const name of (await readdir(copy, { recursive: true })).filter((path) => path.endsWith('.yaml')))
    await writeFile(join(copy, name), (await readFile(join(copy, name), 'utf8')).replaceAll(own, version));
  return copy;
}

async function call(env: HelmProgram['env'], args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)('helm', args, { env: { ...env }, maxBuffer: 64 * 1024 * 1024 });
  return stdout;
}
