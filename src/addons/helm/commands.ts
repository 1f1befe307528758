/** The Helm commands that Ichor uses. They behave the same in Helm 3 (from 3.14 on) and Helm 4. */
import { servedApis } from '../../kubernetes/addons/kinds.ts';
import { readManifests } from '../../kubernetes/addons/manifests.ts';
import type { KubernetesSession, Manifest, NamespacedName } from '../../kubernetes/port.ts';
import type { ChartSource } from '../recipe.ts';
import type { Helm, HelmCommand } from './port.ts';

export interface ChartRequest extends ChartSource {
  readonly version: string | undefined;
}

/** The objects that a chart will install. They are rendered without `lookup`, so Secret contents are not final. */
export interface ChartPreview {
  /** The chart's `crds/` folder, which Helm never upgrades. */
  readonly crds: readonly Manifest[];
  readonly objects: readonly Manifest[];
}

const HOOK_TIMEOUT = '--timeout=10m';

export function isLocalChart({ chart, repository }: ChartSource): boolean {
  return repository === undefined && !chart.includes('://');
}

function chartArguments({ release, chart, namespace, repository, version }: ChartRequest): readonly string[] {
  return [
    release,
    chart,
    `--namespace=${namespace}`,
    ...(repository === undefined ? [] : [`--repo=${repository}`]),
    ...(version === undefined ? [] : [`--version=${version}`]),
    '--values=-',
  ];
}

export async function previewChart(
  helm: Helm,
  source: ChartRequest,
  session: KubernetesSession,
  signal: AbortSignal,
): Promise<ChartPreview> {
  const apis = await servedApis(session.objects, { signal });
  const target = { kubernetes: await session.version({ signal }), apis, hasHooks: false };
  return renderChart((command) => helm(command, session, signal), source, target);
}

/** Renders the chart for a cluster that need not exist. */
export async function renderChart(
  helm: (command: HelmCommand) => Promise<string>,
  source: ChartRequest,
  {
    kubernetes,
    apis,
    hasHooks,
  }: { readonly kubernetes: string; readonly apis: readonly string[]; readonly hasHooks: boolean },
): Promise<ChartPreview> {
  const server = [`--kube-version=${kubernetes}`, ...apis.map((api) => `--api-versions=${api}`)];
  const render = async (...flags: readonly string[]): Promise<readonly Manifest[]> => {
    const args = [
      'template',
      ...chartArguments(source),
      ...flags,
      hasHooks ? '--skip-tests' : '--no-hooks',
      ...server,
    ] as const;

    // Helm reports an OCI pull before the first document.
    const output = (await helm({ args, source })).replace(/^(?:(?:Pulled|Digest): .*\n)+/, '');
    return readManifests(output, `chart ${source.chart}`);
  };

  // `crds/` is what `--include-crds` prints before the templates. `helm show crds` would add the CRDs of disabled subcharts.
  const all = await render('--include-crds');
  const hasCrds = all.some(({ kind }) => kind === 'CustomResourceDefinition');
  const objects = hasCrds ? await render() : all;
  return { crds: all.slice(0, all.length - objects.length), objects };
}

/** The version in the `Chart.yaml` that Helm would use. */
export async function chartVersion(
  helm: Helm,
  source: ChartRequest,
  session: KubernetesSession,
  signal: AbortSignal,
): Promise<string | undefined> {
  const flags = chartArguments(source).filter((flag) => /^--(?:repo|version)=/.test(flag));
  const output = await helm({ args: ['show', 'chart', source.chart, ...flags], source }, session, signal);
  return /^version: "?([^"\s]+)/m.exec(output)?.[1];
}

/** Builds `helm upgrade --install`. It omits `--wait`, because the plan step watches the pods itself. */
export function upgradeCommand(source: ChartRequest, labels: Readonly<Record<string, string>>): HelmCommand {
  const marks = Object.entries(labels).map((label) => label.join('='));
  const flags = ['--install', '--reset-values', '--skip-crds', HOOK_TIMEOUT, `--labels=${marks.join()}`];
  return { args: ['upgrade', ...chartArguments(source), ...flags], source };
}

export function rollbackCommand({ name, namespace }: NamespacedName, revision: number): HelmCommand {
  return { args: ['rollback', name, String(revision), `--namespace=${namespace}`, HOOK_TIMEOUT] };
}

export function uninstallCommand({ name, namespace }: NamespacedName, runsHooks: boolean): HelmCommand {
  return { args: ['uninstall', name, `--namespace=${namespace}`, HOOK_TIMEOUT, ...(runsHooks ? [] : ['--no-hooks'])] };
}
