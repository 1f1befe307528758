/** Converts `bootstrap` of the cluster file to the model. */
import { IchorError } from '../../base/errors.ts';
import { isRecord, optional } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { resolveLocations } from '../assemble-cni.ts';
import { originAt, type AssembleInput } from '../assembly.ts';
import { locateChart, resolveChartPath } from '../chart-mirror.ts';
import type { Finding } from '../finding.ts';
import type { Cni } from '../model.ts';
import type { BootstrapInput } from '../schema/bootstrap.ts';
import { resolveRelativeToFile } from '../secret-reference.ts';
import { readHelmfile } from './helmfile.ts';
import type { Bootstrap, BootstrapChart, BootstrapSecrets } from './model.ts';
import { recognisedRole } from './roles.ts';

type ChartInput = NonNullable<BootstrapInput['crds' | 'releases']>[number];
type SecretsInput = NonNullable<BootstrapInput['secrets']>[number];
type Path = BootstrapChart['path'];

interface Assembly extends AssembleInput {
  readonly cni: Cni;
  readonly findings: Finding[];
}

export function assembleBootstrap(written: BootstrapInput, input: Assembly): Bootstrap {
  const { namespaces = [], secrets = [], crds = [], releases = [] } = written;
  return {
    namespaces: namespaces.map((one) =>
      typeof one === 'string' ? { name: one, labels: {} } : { name: one.name, labels: one.labels ?? {} },
    ),
    secrets: secrets.map((one, index) => secretsOf(one, fileAt(['bootstrap', 'secrets', index], input))),
    crds: crds.flatMap((one, index) => chartsOf(one, ['bootstrap', 'crds', index], input)),
    releases: releases.flatMap((one, index) =>
      chartsOf(one, ['bootstrap', 'releases', index], input).map((release) => withRole(release, one, input.cni)),
    ),
  };
}

/** Paths are relative to the file that names them, which may be a base file. */
function fileAt(path: Path, { tree, file }: Assembly): string {
  return originAt(tree, path)?.where?.file ?? file;
}

function secretsOf(written: SecretsInput, from: string): BootstrapSecrets {
  const { file, namespace } = typeof written === 'string' ? { file: written, namespace: undefined } : written;
  const stem = file.replace(/(\.sops|\.enc)?\.(ya?ml|json)$/, '');
  const words = `${stem} ${namespace ?? ''}`.toLowerCase().match(/[a-z\d]+/g) ?? ['file'];
  return { name: words.join('-'), file: resolveRelativeToFile(from, file), ...optional('namespace', namespace) };
}

function withRole(release: BootstrapChart, written: ChartInput, cni: Cni): BootstrapChart {
  const stated = typeof written === 'object' && 'provides' in written ? written.provides : undefined;
  if (stated === 'nothing') return release;
  return { ...release, ...optional('provides', stated ?? recognisedRole(release, cni)) };
}

function chartsOf(written: ChartInput, path: Path, input: Assembly): readonly BootstrapChart[] {
  if (typeof written === 'string') return [{ name: written, path }];
  const from = fileAt(path, input);
  if ('helmfile' in written) return helmfileCharts(resolveRelativeToFile(from, written.helmfile), path, input);
  const { name, namespace, repository, version, values } = written;
  const chart = written.chart ?? (repository === undefined ? undefined : name);
  const manifests = 'manifests' in written ? written.manifests : undefined;
  return [
    {
      name,
      path,
      ...optional('namespace', namespace),
      ...(chart !== undefined &&
        locateChart({ chart: resolveChartPath(from, chart), ...optional('repository', repository) })),
      ...optional('version', version),
      ...(isRecord(values) && { values }),
      ...optional('manifests', manifests && resolveLocations(manifests, from)),
    },
  ];
}

function helmfileCharts(file: string, path: Path, input: Assembly): readonly BootstrapChart[] {
  const where = optional('where', originAt(input.tree, path)?.where);
  try {
    const releases = readHelmfile(file, input.readThirdPartyFile);
    const hooked = releases.filter(({ hasHooks }) => hasHooks).map(({ name }) => name);
    if (hooked.length > 0)
      input.findings.push({
        ...byRule('helmfile-hooks'),
        message: `Ichor does not run the \`hooks\` of ${hooked.join(', ')} in ${file}`,
        hint: 'Ichor waits for pods and CRDs by itself. Put the objects that a hook applies into Git, or into a chart.',
        ...where,
      });
    return releases.map((listed) => {
      const { hasHooks: _, ...release } = listed;
      return { ...release, path };
    });
  } catch (reason) {
    if (!(reason instanceof IchorError) || reason.code !== 'invalid-input') throw reason;
    input.findings.push({
      ...byRule('bootstrap-item'),
      message: `the helmfile cannot be read: ${reason.message}`,
      hint: 'Ichor reads only the literal `releases` of a helmfile. Fix the file, or list its releases here by name.',
      ...where,
    });
    return [];
  }
}
