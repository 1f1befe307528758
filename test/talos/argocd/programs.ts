/** The images and the chart of real Argo CD. Only the scenario `argocd` builds them. */
import { execFileSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { buildReal } from '../../support/real.ts';
import { baseLayer, image, layerOf, publishImages } from '../cluster/images.ts';
import { writeFiles } from '../cluster/parts.ts';
import { SITE } from '../cluster/site.ts';
import { unpackedPackages } from '../service/bases.ts';

/** The registry serves every file of its folder. */
export const CHARTS_URL: string = `http://${SITE.registry.address}:5000/v2/charts`;
export const CHART_VERSIONS = { inFile: '9.0.3', inGit: '9.0.4' } as const;
export const COMPONENTS = ['application-controller', 'applicationset-controller', 'repo-server', 'server'] as const;

/** `folder` is the cluster's. Helm also goes on the PATH of its commands. */
export async function publishArgoCd(folder: string): Promise<void> {
  const system = [baseLayer(), layerOf({}, unpackedPackages('git', 'redis-server', 'redis-tools'))];
  const programs = layerOf({
    'usr/local/bin/helm': { copy: await buildReal('helm-3') },
    // The name by which it is called selects the component. Git calls `argocd` for the password.
    'usr/local/bin/argocd': { copy: await buildReal('argocd-3.1.9') },
    ...Object.fromEntries(COMPONENTS.map((name) => [`usr/local/bin/argocd-${name}`, { link: 'argocd' }])),
  });
  const user = '65534:65534';
  publishImages(join(folder, 'registry'), [
    { ...image('argoproj/argocd:v3.1.9', '/usr/bin/env', ...system, programs), user },
    { ...image('library/redis:7', '/usr/bin/env', ...system), user },
  ]);

  const helm = await buildReal('helm');
  writeFiles(folder, { 'bin/helm': { link: helm }, 'registry/charts': 'folder' });
  const cwd = join(folder, 'registry/charts');
  for (const version of Object.values(CHART_VERSIONS))
    execFileSync(helm, ['package', resolve('test/fixtures/charts/argo-cd'), `--version=${version}`], { cwd });
  execFileSync(helm, ['repo', 'index', cwd]);
}
