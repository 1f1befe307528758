/** Finds the folder of the repository behind a path in an artifact of Flux's ArtifactGenerator. */
import { memoizeByObject } from '../../base/once.ts';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { isBelow, isOfGroup, resolveInRepository, type GitDocument, type GitFiles } from './held-chart.ts';
import { otherObjectsOfFile } from './parse.ts';
import { sharedFolders } from './references.ts';

interface Artifact {
  readonly name: string | undefined;
  /** The file of its generator. */
  readonly file: string;
  readonly copies: readonly Fields[];
}

const artifactsIn = memoizeByObject((files: GitFiles): readonly Artifact[] =>
  [...files]
    .flatMap(([file, text]) =>
      /\bkind\W+ArtifactGenerator\b/.test(text) ? otherObjectsOfFile(files, file).objects : [],
    )
    .filter((one) => isOfGroup(one, 'source.extensions.fluxcd.io', 'ArtifactGenerator'))
    .flatMap(({ file, fields }) =>
      listField(fieldsOf(fields['spec']), 'artifacts')
        .map(fieldsOf)
        .map((one) => ({ name: textField(one, 'name'), file, copies: listField(one, 'copy').map(fieldsOf) })),
    ),
);

/**
 * Undefined unless exactly one folder is copied to `path`. Clusters often use the same names for their artifacts, so the generator that is
 * nearest to the Kustomization counts.
 */
export function folderInArtifact(files: GitFiles, sync: GitDocument, path: string): string | undefined {
  const { kind, name } = fieldsOf(fieldsOf(sync.fields['spec'])['sourceRef']);
  if (kind !== 'ExternalArtifact') return undefined;

  const namesakes = artifactsIn(files).filter((artifact) => artifact.name === name);
  const nearness = ({ file }: Artifact): number => sharedFolders(file, sync.through ?? sync.file);
  const nearest = Math.max(...namesakes.map(nearness));
  const folders = namesakes
    .filter((artifact) => nearness(artifact) === nearest)
    .flatMap(({ copies }) => copies.flatMap((copy) => copiedFolder(copy, path) ?? []));

  return new Set(folders).size === 1 ? folders[0] : undefined;
}

/** As with `cp`, `DIR/**` copies the content of a folder, and `DIR/` the folder itself. */
function copiedFolder(copy: Fields, path: string): string | undefined {
  const [, from = '', content] = /^@[^/]+\/((?:[^*?[{]*\/)?)(\*\*)?$/.exec(textField(copy, 'from') ?? '') ?? [];
  const [, to] = /^@artifact\/(.*)$/.exec(textField(copy, 'to') ?? '') ?? [];
  if (to === undefined || (from === '' && content === undefined)) return undefined;

  const target = resolveInRepository(to, content === undefined ? (from.split('/').at(-2) ?? '') : '');
  if (target === undefined || !isBelow(target, path)) return undefined;

  return resolveInRepository(from, `./${path.slice(target.length)}`);
}
