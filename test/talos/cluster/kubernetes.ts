/** The programs of one version of Kubernetes. */
import { installCondaPackage } from '../../support/conda.ts';
import { buildReal, cacheDirectory, goPrograms } from '../../support/real.ts';
import { cachedPart, writeFiles, type Entry } from './parts.ts';

const PROGRAMS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy', 'kubelet'];

/** A folder that has them under their own names. They are built if test/real/programs has that version, and come from conda-forge otherwise. */
export async function kubernetesPrograms(version: string): Promise<string> {
  if (!goPrograms().some(({ name }) => name === `kubelet-${version}`))
    return installCondaPackage(`kubernetes-server=${version}`, cacheDirectory());
  const links: Record<string, Entry> = {};
  for (const name of PROGRAMS) links[name] = { link: await buildReal(`${name}-${version}`) };
  return cachedPart('kubernetes', links, (folder) => writeFiles(folder, links));
}
