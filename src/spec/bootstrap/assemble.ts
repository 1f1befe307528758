/** Converts `bootstrap` of the cluster file to the model. */
import { IchorError } from '../../base/errors.ts';
import { isRecord } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { resolveLocations } from '../assemble-cni.ts';
import { originAt, type AssembleInput } from '../assembly.ts';
import { locateChart, resolveChartPath } from '../chart-mirror.ts';
import type { Finding } from '../finding.ts';
import type { Cni } from '../model.ts';
import type { BootstrapInput } from '../schema/bootstrap.ts';
import { parseSecretReference, resolveRelativeToFile } from '../secret-reference.ts';
import { readHelmfile } from './helmfile.ts';
import type { Bootstrap, BootstrapChart, BootstrapSecrets, ReferencedSecret, UnreadableItem } from './model.ts';
import { recognisedRole, isInGit, cniWants } from './roles.ts';

type ChartInput = NonNullable<BootstrapInput['crds' | 'releases']>[number];
type SecretInput = NonNullable<BootstrapInput['secrets']>[number];
type ReferencedInput = Extract<SecretInput, { data: unknown }>;
type SecretsInput = Exclude<SecretInput, ReferencedInput>;
type Path = BootstrapChart['path'];

interface BootstrapContext extends AssembleInput {
  readonly cni: Cni;
  readonly findings: Finding[];
}

interface Assembly extends BootstrapContext {
  readonly unreadable: UnreadableItem[];
}

export function assembleBootstrap(written: BootstrapInput, context: BootstrapContext): Bootstrap {
  const input: Assembly = { ...context, unreadable: [] };
  const { namespaces = [], secrets = [], crds = [], releases = [] } = written;
  const lists = {
    namespaces: namespaces.map((one) =>
      typeof one === 'string' ? { name: one, labels: {} } : { name: one.name, labels: one.labels ?? {} },
    ),
    secrets: secrets.flatMap((one, index) =>
      isReferenced(one) ? [] : existingSecrets(one, ['bootstrap', 'secrets', index], input),
    ),
    referencedSecrets: secrets.flatMap((one, index) =>
      isReferenced(one) ? referencedSecret(one, ['bootstrap', 'secrets', index], input) : [],
    ),
    crds: withOverrides(
      crds.flatMap((one, index) => chartsOf(one, ['bootstrap', 'crds', index], input)),
      input,
    ),
    releases: withOverrides(
      releases.flatMap((one, index) =>
        chartsOf(one, ['bootstrap', 'releases', index], input).map((release) => withRole(release, one, input.cni)),
      ),
      input,
    ),
  };

  return { ...lists, ...(input.unreadable.length > 0 && { unreadable: input.unreadable }) };
}

function isReferenced(written: SecretInput): written is ReferencedInput {
  return typeof written === 'object' && 'data' in written;
}

function referencedSecret({ name, namespace, data }: ReferencedInput, path: Path, input: Assembly): ReferencedSecret {
  const references = Object.entries(data).flatMap(([key, written]) => {
    const reference = parseSecretReference(written, fileAt(path, input));
    if (reference === undefined) input.unreadable.push({ why: `${key} of ${name} is not a valid reference`, path });

    return reference === undefined ? [] : [[key, reference] as const];
  });

  return { name, ...(namespace !== undefined && { namespace }), references: Object.fromEntries(references), path };
}

function existingSecrets(written: SecretsInput, path: Path, input: Assembly): readonly BootstrapSecrets[] {
  const secrets = { ...secretsOf(written, fileAt(path, input)), path };
  if (input.readThirdPartyFile(secrets.file) !== undefined) return [secrets];
  input.unreadable.push({ why: `there is no file ${secrets.file}`, path });
  return [];
}

/** An item of the cluster file takes the place of its namesake in a helmfile. A helmfile's release without any source is unreadable. */
function withOverrides(items: readonly BootstrapChart[], input: Assembly): readonly BootstrapChart[] {
  return items.flatMap((item) => {
    const { name, helmfile, path } = item;
    const namesakes = items.filter((other) => other.name === name);
    if (helmfile === undefined) return namesakes.some((other) => other.helmfile !== undefined) ? [] : item;

    const override = namesakes.find((other) => other.helmfile === undefined);
    if (override !== undefined)
      return { ...(item.namespace !== undefined && { namespace: item.namespace }), ...override };

    const isCniOfFile = item.provides === 'cni' && cniWants(input.cni) !== undefined;
    if (!isInGit(item) || isCniOfFile || namesRepository(input)) return item;

    input.unreadable.push({
      why: `${name} needs a template in ${helmfile}, and \`gitops\` specifies no repository to look it up in`,
      path,
    });

    return [];
  });
}

function namesRepository({ document: { gitops } }: Assembly): boolean {
  const { repo, checkout } = gitops?.flux ?? gitops?.argocd ?? {};
  return (repo ?? checkout) !== undefined;
}

/** Paths are relative to the file that names them, which may be a base file. */
function fileAt(path: Path, { tree, file }: Assembly): string {
  return originAt(tree, path)?.where?.file ?? file;
}

function secretsOf(written: SecretsInput, from: string): Omit<BootstrapSecrets, 'path'> {
  const { file, namespace } = typeof written === 'string' ? { file: written, namespace: undefined } : written;
  const stem = file.replace(/(\.sops|\.enc)?\.(ya?ml|json)$/, '');
  const words = `${stem} ${namespace ?? ''}`.toLowerCase().match(/[a-z\d]+/g) ?? ['file'];

  return {
    name: words.join('-'),
    file: resolveRelativeToFile(from, file),
    ...(namespace !== undefined && { namespace }),
  };
}

function withRole(release: BootstrapChart, written: ChartInput, cni: Cni): BootstrapChart {
  const stated = typeof written === 'object' && 'provides' in written ? written.provides : undefined;
  if (stated === 'nothing') return release;
  return { ...release, provides: stated ?? recognisedRole(release, cni) ?? release.provides };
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
      ...(namespace !== undefined && { namespace }),
      ...(chart !== undefined &&
        locateChart({ chart: resolveChartPath(from, chart), ...(repository !== undefined && { repository }) })),
      ...(version !== undefined && { version }),
      ...(isRecord(values) && { values }),
      ...(manifests && { manifests: resolveLocations(manifests, from) }),
    },
  ];
}

function helmfileCharts(file: string, path: Path, input: Assembly): readonly BootstrapChart[] {
  const where = { where: originAt(input.tree, path)?.where };
  try {
    const releases = readHelmfile(file, input.readThirdPartyFile);
    const hooked = releases.filter(({ hasHooks }) => hasHooks).map(({ name }) => name);

    if (hooked.length > 0)
      input.findings.push({
        ...byRule('helmfile-hooks'),
        message: `Ichor does not run the \`hooks\` of ${hooked.join(', ')} in ${file}`,
        hint: 'Ichor waits for pods and CRDs automatically. Put the objects that a hook applies into Git, or into a chart.',
        ...where,
      });

    return releases.map((listed) => {
      const { hasHooks: _, missingFile, ...release } = listed;
      if (missingFile === undefined) return { ...release, path };
      if (!namesRepository(input)) throw new IchorError('invalid-input', `there is no file ${missingFile}`);

      input.findings.push({
        ...byRule('helmfile-values-missing'),
        message: `${release.name} is looked up in Git by name, because ${file} refers to the missing file ${missingFile}`,
        hint: 'Correct the path, if the helmfile should give its version and values.',
        ...where,
      });

      return { ...release, path };
    });
  } catch (reason) {
    if (!(reason instanceof IchorError) || reason.code !== 'invalid-input') throw reason;
    input.unreadable.push({ why: reason.message, path });
    return [];
  }
}
