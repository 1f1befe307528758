/** What Ichor reads from generated repositories, against what Kustomize and Flux make of them. `ICHOR_SEED` chooses other repositories. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findNamedChart } from '../../src/addons/git/named-chart.ts';
import { readRepositoryCharts } from '../../src/addons/git/repository-charts.ts';
import { merge } from '../../src/base/merge.ts';
import type { Fields } from '../../src/base/record.ts';
import { CommandFolder } from '../support/cli-in-process.ts';
import { NO_SUBSTITUTION, overlayRepository, VARIABLES } from '../support/overlay-repository.ts';
import { real } from '../support/real.ts';

const kubectl = real('kubectl');
const flux = real('flux');
const { ICHOR_SEED: seed = '1' } = process.env;
const REPOSITORIES = 4;
const RELEASES = 25;

interface Built {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly spec: { values: Fields; releaseName?: string; targetNamespace?: string; url: string; ref: { tag: string } };
  readonly data: Readonly<Record<string, string>>;
}

type Run = (program: string | undefined, args: string, input?: string) => string;

/** `flux envsubst` knows no objects, so those that turn variables off go round it. */
function byKustomize(run: Run): string {
  const objects = run(kubectl, 'kustomize apps/main').split(/^---\n/m);
  const isOff = (text: string): boolean => text.includes(`${NO_SUBSTITUTION}: disabled`);
  return [
    run(flux, 'envsubst --strict', objects.filter((one) => !isOff(one)).join('---\n')),
    ...objects.filter(isOff),
  ].join('---\n');
}

function byFlux(run: Run): string {
  return run(flux, 'build kustomization apps --path apps/main --kustomization-file clusters/main/apps.yaml --dry-run');
}

/** Parses with Go's parser, which is also Helm's. */
function parsed(run: Run, yaml: string): readonly Built[] {
  const lines = run(kubectl, 'label --local --filename - --output json seen=yes', yaml);
  return JSON.parse(`[${lines.replaceAll(/^\}\n\{/gm, '},{')}]`);
}

function chartsIn(run: Run, yaml: string, names: readonly string[]): readonly object[] {
  const objects = parsed(run, yaml);
  const find = (kind: string, name: string) =>
    objects.find((one) => one.kind === kind && one.metadata.name.replace('pre-', '') === name) as Built;
  const wrapped = names.map((name) => {
    const text = find('ConfigMap', name).data['values.yaml']?.replaceAll(/^/gm, '    ');
    return `apiVersion: a/v1\nkind: Values\nmetadata: { name: a }\nspec:\n  values:\n${text}\n`;
  });
  const files = parsed(run, wrapped.join('---\n'));

  return names.map((name, index) => {
    const { metadata, spec } = find('HelmRelease', name);
    const source = find('OCIRepository', name).spec;
    const { targetNamespace, releaseName = [targetNamespace, metadata.name].filter(Boolean).join('-') } = spec;

    return {
      chart: source.url,
      version: source.ref.tag,
      release: releaseName,
      // Flux refuses a release without a namespace.
      namespace: targetNamespace ?? metadata.namespace ?? expect.any(String),
      values: merge(files[index]?.spec.values ?? {}, spec.values),
    };
  });
}

const cases = Array.from({ length: REPOSITORIES }, (_, index) => [
  ['`kubectl kustomize | flux envsubst`', `${seed}-k${index}`, byKustomize] as const,
  ['`flux build`', `${seed}-f${index}`, byFlux] as const,
]).flat();

test.skipIf(kubectl === undefined || flux === undefined).each(cases)(
  'Ichor reads the same releases as %s from the repository %s',
  (_, own, build) => {
    const { files, releases } = overlayRepository(own, RELEASES, build === byFlux);
    const folder = new CommandFolder();
    onTestFinished(() => folder.remove());

    for (const [file, text] of files) {
      mkdirSync(dirname(folder.path(file)), { recursive: true });
      writeFileSync(folder.path(file), text);
    }

    // These commands need no cluster, and get none.
    const env = { ...VARIABLES, HOME: folder.path(), KUBECONFIG: '/dev/null' };
    const run: Run = (program = '', args, input = '') =>
      execFileSync(program, args.split(' '), { cwd: folder.path(), env, input, encoding: 'utf8', stdio: 'pipe' });
    const expected = chartsIn(run, build(run), releases);

    const repository = readRepositoryCharts(files, [], { path: 'clusters/main' });

    for (const [index, name] of releases.entries()) {
      const { version, source } = findNamedChart({ name }, repository);
      const { chart, release, namespace, values } = source;
      expect.soft({ chart, version, release, namespace, values }, name).toEqual(expected[index]);
    }
  },
  60_000,
);
