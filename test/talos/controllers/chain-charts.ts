/** Charts that take the place of those in examples/home-ops, whose registries the real cluster cannot reach. */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parse, stringify } from 'yaml';
import { buildReal } from '../../support/real.ts';
import { labRelease } from '../cluster/versions.ts';
import { fluxManifest } from './images.ts';

type Files = Readonly<Record<string, string>>;

/** Published beside the example's version, for a bump in Git. */
export const NEXT_COREDNS = '1.47.1';

export interface ChartSite {
  /** Becomes a chart repository, which is served at `url`. */
  readonly folder: string;
  readonly url: string;
  readonly talos: string;
  readonly kubernetes: string;
}

/** Publishes a chart for each HelmRelease, and returns the repository with those as its sources. Names, versions and values stay. */
export async function withStandInCharts(files: Files, site: ChartSite): Promise<Files> {
  const helm = await buildReal('helm');
  const changed = { ...files };
  await writeCharts(site);

  for (const [path, text] of Object.entries(files).filter(([one]) => one.endsWith('/helmrelease.yaml'))) {
    const sourcePath = path.replace('helmrelease', 'ocirepository');
    const release = parse(text);
    const source = parse(files[sourcePath] ?? '');
    const name = release.metadata.name;
    const version = source.spec.ref.tag;
    execFileSync(helm, ['package', name, `--version=${version}`], { cwd: site.folder });
    const chart = { spec: { chart: name, version, sourceRef: { kind: 'HelmRepository', name } } };
    changed[path] = stringify({ ...release, spec: { ...release.spec, chartRef: undefined, chart } });
    changed[sourcePath] = stringify({ ...source, kind: 'HelmRepository', spec: { url: site.url, interval: '1h' } });
  }

  execFileSync(helm, ['package', 'coredns', `--version=${NEXT_COREDNS}`], { cwd: site.folder });
  execFileSync(helm, ['repo', 'index', site.folder]);
  return changed;
}

async function writeCharts({ folder, talos, kubernetes }: ChartSite): Promise<void> {
  const copy = (fixture: string, name = fixture): void =>
    cpSync(resolve('test/fixtures/charts', fixture), join(folder, name), { recursive: true });
  const setDefaults = (name: string, values: object): void => {
    const file = join(folder, name, 'values.yaml');
    writeFileSync(file, stringify({ ...parse(readFileSync(file, 'utf8')), ...values }));
  };
  for (const name of ['prometheus-operator-crds', 'coredns', 'echo', 'flux-operator', 'flux-instance']) copy(name);
  copy('pod-network', 'cilium');
  const { coredns } = labRelease(talos);
  setDefaults('cilium', { proxyImage: `registry.k8s.io/kube-proxy:${kubernetes}` });
  setDefaults('coredns', { image: `registry.k8s.io/coredns/coredns:${coredns}` });

  const flux = (await fluxManifest()).split(/^---\n/m).filter((text) => /^kind: (?!Namespace$)/m.test(text));
  const isCrd = (text: string): boolean => /^kind: CustomResourceDefinition$/m.test(text);
  writeFileSync(join(folder, 'flux-operator/flux.yaml'), flux.filter(isCrd).join('---\n'));
  writeFileSync(join(folder, 'flux-instance/flux.yaml'), flux.filter((text) => !isCrd(text)).join('---\n'));
}
