/** Exports the GitOps tool as files for manual installation. Secrets are referenced, never written. */
import { kubernetesYaml } from '../kubernetes/yaml.ts';
import { shellWord } from '../base/shell-word.ts';
import { isPath } from '../spec/chart-mirror.ts';
import type { ChartSource, Recipe, SecretRecipe } from './recipe.ts';

export interface AddonFile {
  readonly name: string;
  readonly use: string;
  readonly text: string;
}

/** `placeOf` rewrites a manifest's location so that it is valid from the script's folder. */
export function addonFiles(
  { source, version, latest = '', objects, secrets = [], title }: Recipe,
  placeOf: (place: string) => string,
): readonly AddonFile[] {
  const pinned = version ?? latest;
  const yaml = (documents: readonly unknown[]): string => documents.map(kubernetesYaml).join('---\n');

  // Custom resources need the CRDs that the tool installs.
  const before = objects.filter(({ kind }) => kind === 'Namespace');
  const after = objects.filter(({ kind }) => kind !== 'Namespace');
  const changes = source.kind === 'files' ? (source.changes ?? []) : [];

  // Manifests without a namespace go into the newly created one.
  const inNamespace = before.length === 0 ? '' : ` --namespace ${source.namespace}`;
  const install =
    source.kind === 'chart'
      ? `helm upgrade --install ${source.release} ${chartArguments(source, pinned, placeOf)} --namespace ${source.namespace} --values values.yaml`
      : `kubectl apply --server-side${inNamespace} -f ${source.places.map((place) => shellWord(placeOf(place.replaceAll('VERSION', pinned)))).join(' -f ')}`;
  const steps = [
    // The script runs from any folder, and stops before the first change if a secret is missing.
    'cd "$(dirname "$0")"',
    ...secrets.flatMap((secret) =>
      Object.keys(secret.references).map((key) => `: "\${${shellVariableName(secret, key)}:?}"`),
    ),
    ...(before.length === 0 ? [] : ['kubectl apply --server-side -f namespace.yaml']),
    // Use a separate field manager, so that applying the manifests does not remove these settings.
    ...(changes.length === 0
      ? []
      : [`kubectl apply --server-side --field-manager ichor${inNamespace} -f settings.yaml`]),
    ...(source.kind === 'chart' ? [...secrets.map(secretCommand), install] : [install, ...secrets.map(secretCommand)]),
    ...(after.length === 0 ? [] : ['kubectl apply --server-side -f sync.yaml']),
  ];

  return [
    {
      name: 'install.sh',
      use: `the commands that install ${title}, in order (fill in the secrets first)`,
      text: `#!/bin/sh\nset -eu\n${steps.join('\n')}\n`,
    },
    ...(source.kind === 'chart'
      ? [{ name: 'values.yaml', use: 'the Helm values', text: kubernetesYaml(source.values) }]
      : []),
    ...(before.length === 0 ? [] : [{ name: 'namespace.yaml', use: 'the namespace', text: yaml(before) }]),
    ...(changes.length === 0 ? [] : [{ name: 'settings.yaml', use: 'additional settings', text: yaml(changes) }]),
    ...(after.length === 0 ? [] : [{ name: 'sync.yaml', use: 'the repository to sync from', text: yaml(after) }]),
  ];
}

function chartArguments(
  { chart, repository }: ChartSource,
  version: string,
  placeOf: (place: string) => string,
): string {
  if (isPath(chart)) return shellWord(placeOf(chart));
  const from = repository === undefined ? [] : ['--repo', repository];
  return [chart, ...from, '--version', version].map((word) => shellWord(word)).join(' ');
}

/** Builds the shell command that creates a Secret from shell variables. A rerun applies new values and keeps generated passwords. */
function secretCommand(secret: SecretRecipe): string {
  const { namespace, name, labels, text, references, registry, passwords } = secret;
  const flag = registry === undefined ? '--from-literal=' : '--docker-';
  const literals = [
    ...(registry === undefined ? [] : [`--docker-server=${shellWord(registry)}`]),
    ...Object.entries(text).map(([key, value]) => `${flag}${key}=${shellWord(value)}`),
    ...Object.keys(references).map((key) => `${flag}${key}="$${shellVariableName(secret, key)}"`),
    ...passwords.map((key) => `--from-literal=${key}="$(openssl rand -hex 24)"`),
  ];
  const place = `secret ${name} --namespace ${namespace}`;
  const create = `kubectl create secret ${registry === undefined ? 'generic' : 'docker-registry'} ${name} --namespace ${namespace} ${literals.join(' ')}`;
  const marks = Object.entries(labels).map(([key, value]) => `${key}=${value}`);

  return [
    passwords.length > 0
      ? `kubectl get ${place} > /dev/null 2>&1 || ${create}`
      : `${create} --dry-run=client --output yaml | kubectl apply --server-side -f -`,
    ...(marks.length === 0 ? [] : [`kubectl label ${place} ${marks.join(' ')}`]),
  ].join('\n');
}

function shellVariableName({ name }: SecretRecipe, key: string): string {
  return `${name}_${key}`.toUpperCase().replaceAll(/[^A-Z0-9]+/g, '_');
}
