/**
 * Charts are rendered by the real Helm on the PATH: no other engine supports all of their Go templates. Helm does not touch the cluster. It gets
 * the values without a file, since secrets may be among them.
 */
import { spawn } from 'node:child_process';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { renderDuration } from '../base/duration.ts';
import { IchorError } from '../base/errors.ts';
import { timeoutSignal } from '../base/system.ts';
import { kubernetesYaml } from '../kubernetes/yaml.ts';
import type { ChartSource } from './recipe.ts';

export interface ChartOrder extends ChartSource {
  /** Absent for a chart in a folder. */
  readonly version?: string;
  /** `v1.36.3` */
  readonly kubernetes: string;
  /** What the server serves, in both forms that charts ask for: `monitoring.coreos.com/v1`, `monitoring.coreos.com/v1/ServiceMonitor`. */
  readonly apiVersions: readonly string[];
}

export interface RenderedChart {
  /** Two renderings with the same values: differences are values that the chart generates, such as certificates. */
  readonly manifests: readonly [string, string];
  /** `Chart.yaml` */
  readonly metadata: string;
  /** `values.yaml` */
  readonly defaults: string;
}

export interface ChartRenderer {
  render(order: ChartOrder, signal: AbortSignal): Promise<RenderedChart>;
}

export interface HelmOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Relative charts are relative to it. */
  readonly folder: string;
}

export function createHelm(options: HelmOptions): ChartRenderer {
  return {
    async render(order, signal) {
      const folder = await mkdtemp(join(tmpdir(), 'ichor-chart-'));
      const helm = (args: readonly string[], input = ''): Promise<string> =>
        run(options, { chart: order.chart, args, input }, signal);
      try {
        const chart = await pulled(helm, order, folder);
        const values = kubernetesYaml(order.values);
        const template = [
          'template',
          order.release,
          chart,
          '--namespace',
          order.namespace,
          '--include-crds',
          '--skip-tests',
        ];
        const server = [
          '--kube-version',
          order.kubernetes,
          ...order.apiVersions.flatMap((name) => ['--api-versions', name]),
        ];
        const rendering = (): Promise<string> => helm([...template, ...server, '--values', '-'], values);
        const manifests = [await rendering(), await rendering()] as const;
        const [metadata, defaults] = [await helm(['show', 'chart', chart]), await helm(['show', 'values', chart])];
        return { manifests, metadata, defaults };
      } finally {
        await rm(folder, { recursive: true, force: true });
      }
    },
  };
}

/** Once: each of the calls after it would download it again. */
async function pulled(
  helm: (args: readonly string[]) => Promise<string>,
  { chart, repository, version }: ChartOrder,
  folder: string,
): Promise<string> {
  if (repository === undefined && !chart.startsWith('oci://')) return chart;
  const from = repository === undefined ? [] : ['--repo', repository];
  await helm([
    'pull',
    chart,
    ...from,
    ...(version === undefined ? [] : ['--version', version]),
    '--destination',
    folder,
  ]);
  const [file] = await readdir(folder);
  if (file === undefined) throw new IchorError('failed', `helm pull ${chart} has left no file`);
  return join(folder, file);
}

const LONGEST_CALL_MS = 10 * 60_000;

interface HelmCall {
  readonly chart: string;
  readonly args: readonly string[];
  /** The text for its standard input. */
  readonly input: string;
}

function run({ env, folder }: HelmOptions, { chart, args, input }: HelmCall, signal: AbortSignal): Promise<string> {
  return new Promise((resolve, reject) => {
    const fail = (why: string): void =>
      reject(
        new IchorError('failed', `helm ${args[0] ?? ''} of the chart ${chart} failed: ${why}`, {
          hint: 'Nothing of it was applied. Check version and values, and whether this computer reaches the repository.',
        }),
      );
    const limit = timeoutSignal(LONGEST_CALL_MS, signal);
    const child = spawn('helm', args, { cwd: folder, env: { ...env }, signal: limit, stdio: ['pipe', 'pipe', 'pipe'] });
    const out: Buffer[] = [];
    let said = '';
    child.stdout.on('data', (chunk: Buffer) => out.push(chunk));
    child.stderr.on('data', (chunk: Buffer) => {
      said = (said + chunk.toString()).slice(-2_000);
    });
    // A helm that ends without reading its values says why on its own.
    child.stdin.on('error', () => undefined);
    child.stdin.end(input);
    child.on('error', (reason) => {
      if (signal.aborted) reject(signal.reason);
      else if (limit.aborted) fail(`it did not finish within ${renderDuration(LONGEST_CALL_MS)}`);
      else reject('code' in reason && reason.code === 'ENOENT' ? notInstalled(chart) : reason);
    });
    child.on('close', (code) => {
      if (code === 0) resolve(Buffer.concat(out).toString('utf8'));
      else fail(said.trim());
    });
  });
}

function notInstalled(chart: string): IchorError {
  return new IchorError('not-found', `the chart ${chart} needs Helm, and there is no \`helm\` on the PATH`, {
    hint: 'Install Helm 3.14 or later (https://helm.sh), or render the chart elsewhere and name the file: `cni: {manifests: [FILE]}`.',
  });
}
