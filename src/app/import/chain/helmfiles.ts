/** Finds the helmfiles that bootstrap a cluster. */
import { basename } from 'node:path';
import { folderOf } from '../../../addons/git/held-chart.ts';
import { sketchesOf, sketchOf, textOf } from '../../../addons/git/parse.ts';
import { IchorError } from '../../../base/errors.ts';
import { readHelmfile, type HelmfileRelease } from '../../../spec/bootstrap/helmfile.ts';
import { nearest, type Clone } from './clone.ts';

export interface FoundHelmfile {
  readonly file: string;
  /** By convention, a helmfile with `crd` in its name is only rendered. */
  readonly list: 'crds' | 'releases';
  readonly startsCluster: boolean;
  /** Why it cannot be used. */
  readonly problem?: string;
  readonly releases: readonly HelmfileRelease[];
  /** The helmfile, and the files that it needs. */
  readonly read: readonly string[];
}

/** Other helmfiles deploy applications. */
const STARTS_CLUSTER =
  /\bname: *["']?(cilium|calico|tigera-operator|flannel|coredns|flux[\w-]*|argo-?cd)["']?\s*($|[,}#])/m;

/** The helmfiles of one folder, in helmfile's own order. Throws `invalid-input` if several folders qualify. */
export function findHelmfiles({ files }: Clone, near: string, refused: readonly string[]): readonly FoundHelmfile[] {
  const all = sketchesOf(files).filter(([file, text]) => /helmfile|bootstrap/.test(file) && /^releases:/m.test(text));
  const folders = new Set(all.filter(([, text]) => STARTS_CLUSTER.test(text)).map(([file]) => folderOf(file)));
  const chosen = nearest([...folders], String, near);
  if (chosen.length > 1) throw new IchorError('invalid-input', `each of ${chosen.join(', ')} has one`);

  const paths = all.map(([file]) => file).filter((file) => folderOf(file) === chosen[0] && !refused.includes(file));
  return paths.toSorted().map((file): FoundHelmfile => {
    const read: string[] = [];
    const list = basename(file).includes('crd') ? 'crds' : 'releases';
    const startsCluster = STARTS_CLUSTER.test(sketchOf(files, file) ?? '');

    try {
      const releases = readHelmfile(file, (path) => {
        read.push(path);
        return textOf(files, path);
      });
      return { file, list, startsCluster, releases, read };
    } catch (reason) {
      if (!(reason instanceof IchorError)) throw reason;
      return { file, list, startsCluster, releases: [], read, problem: reason.message };
    }
  });
}
