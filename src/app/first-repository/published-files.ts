/** Chooses the files that a clone needs beside the cluster file. It names each, since `git add .` would also publish a kubeconfig. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { isFolder, readFileBytes } from '../../base/text-file.ts';
import { isAgeFile } from '../../secrets/age.ts';
import { listSecrets, readableSecrets } from '../../secrets/readable.ts';
import { isSopsText } from '../../secrets/sops/file.ts';
import type { Cluster } from '../../spec/model.ts';
import { SCHEMA_FILE } from '../../spec/schema-url.ts';
import { secretSourcesOf } from '../../spec/secret-sources.ts';
import type { Host } from '../environment/host.ts';
import { askGit } from '../project/git-history.ts';
import { localChartsOf } from '../../spec/addon-files.ts';

/** Paths are relative to the working directory. */
export interface PublishedFiles {
  readonly files: readonly string[];
  readonly leftOut: readonly Readonly<Record<'file' | 'why', string>>[];
}

/** `checkout` leads from the cluster file to the repository's root. Files of `{ file: … }` references are never among the result. */
export function publishedFiles(host: Host, cluster: Cluster, checkout: string): PublishedFiles {
  const folder = dirname(cluster.file);
  const local = (file: string): string => relative(host.cwd, resolve(host.cwd, file));
  const sources = secretSourcesOf(cluster);
  const ofReferences = sources.flatMap((one) =>
    one.kind === 'reference' && one.reference.kind === 'sops' ? one.reference : [],
  );
  const encrypted = new Set([cluster.secrets, ...ofReferences.map(({ path }) => path)].map(local));
  const included = new Set((cluster.filesRead?.() ?? []).map(local));
  const manifests = sources.flatMap((one) => (one.kind === 'reference' ? [] : one.file));
  const named = [
    cluster.file,
    join(folder, SCHEMA_FILE),
    ...[folder, join(folder, checkout)].map((one) => join(one, '.sops.yaml')),
    ...included,
    ...encrypted,
    ...manifests,
    ...gatePrograms(cluster),
    ...localChartsOf(cluster).flatMap((chart) => pathsIn(resolve(host.cwd, chart))),
  ];
  const objectionTo = (file: string, bytes: Uint8Array): string | undefined => {
    const way = relative(resolve(host.cwd, folder, checkout), resolve(host.cwd, file));
    if (isAbsolute(way) || way.split(sep)[0] === '..') return 'it is outside the repository';

    const text = new TextDecoder().decode(bytes);
    const isSecret = (keys: readonly string[]): boolean =>
      ofReferences.some(({ path, key }) => local(path) === file && key === keys.join('.'));

    // The cluster file's own rules have judged its keys.
    const readable = readableSecrets(text, {
      isSecret,
      judgesKeys: included.has(file) && file !== local(cluster.file),
    });
    if (readable.length > 0) return `it has ${listSecrets(readable)} in the clear`;
    if (encrypted.has(file) && !isSopsText(text) && !isAgeFile(bytes)) return 'it is not encrypted';

    return isIgnored(host, join(folder, checkout), way) ? 'Git ignores it' : undefined;
  };
  const judged = [...new Set(named.map(local))].flatMap((file) => {
    const path = resolve(host.cwd, file);
    const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
    return isFile ? { file, why: objectionTo(file, readFileBytes(path)) } : [];
  });

  return {
    files: judged.flatMap(({ file, why }) => (why === undefined ? file : [])),
    leftOut: judged.flatMap(({ file, why }) => (why === undefined ? [] : { file, why })),
  };
}

/** A chart is an archive or a folder. */
function pathsIn(chart: string): readonly string[] {
  if (!isFolder(chart)) return [chart];
  const names = readdirSync(chart, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => !name.split(sep).includes('.git')).map((name) => join(chart, name));
}

function gatePrograms({ file, gates = [] }: Cluster): readonly string[] {
  return gates
    .flatMap((gate) => ['command' in gate ? gate.command : undefined, gate.before, gate.after])
    .map((words) => words?.[0] ?? '')
    .filter((program) => program.includes('/') && !isAbsolute(program))
    .map((program) => join(dirname(file), program));
}

/** A repository around `root` has no say. */
function isIgnored(host: Host, root: string, path: string): boolean {
  if (!existsSync(resolve(host.cwd, root, '.git'))) return false;
  const answer = askGit(host, root, (git) =>
    git('ls-files', '--others', '--ignored', '--exclude-standard', '--', path),
  );
  return answer.kind === 'known' && Boolean(answer.value);
}
