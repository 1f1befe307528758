/** Substitutes Flux's `${NAME}` variables, as far as their values are in Git. */
import { fieldsOf, isRecord, listField, textField } from '../../base/record.ts';
import { documentsOf, type GitDocument, type GitFiles } from './held-chart.ts';

/** Collects the `postBuild` variables. Undefined if no Kustomization substitutes variables. */
export function fluxVariables(documents: readonly GitDocument[]): ReadonlyMap<string, string> | undefined {
  const postBuilds = documents.flatMap(({ fields }) => {
    const spec = fieldsOf(fields['spec']);
    const isFlux = (textField(fields, 'apiVersion') ?? '').startsWith('kustomize.toolkit.fluxcd.io/');
    // A patch may add `postBuild` to other Kustomizations.
    const patches = listField(spec, 'patches')
      .filter(isRecord)
      .flatMap((patch) => documentsOf('', textField(patch, 'patch') ?? ''))
      .map((patch) => fieldsOf(fieldsOf(patch.fields['spec'])['postBuild']));
    return isFlux
      ? [fieldsOf(spec['postBuild']), ...patches].filter((postBuild) => Object.keys(postBuild).length > 0)
      : [];
  });
  if (postBuilds.length === 0) return undefined;
  const names = new Set(
    postBuilds.flatMap((postBuild) =>
      listField(postBuild, 'substituteFrom')
        .filter(isRecord)
        .map((reference) => `${textField(reference, 'kind')}/${textField(reference, 'name')}`),
    ),
  );
  const maps = documents.filter(({ fields }) =>
    names.has(`${textField(fields, 'kind')}/${textField(fieldsOf(fields['metadata']), 'name')}`),
  );
  const entries = [
    ...maps.flatMap(({ fields }) => Object.entries(fieldsOf(fields['data']))),
    ...postBuilds.flatMap((postBuild) => Object.entries(fieldsOf(postBuild['substitute']))),
  ];
  return new Map(entries.map(([name, value]) => [name, String(value)]));
}

/** Substitutes the variables in all files. Variables whose value is not in Git stay as written. */
export function substituteInFiles(files: GitFiles, variables: ReadonlyMap<string, string>): GitFiles {
  return new Map(
    [...files].map(([file, text]) => [file, text.includes('${') ? substituteInText(text, variables) : text]),
  );
}

function substituteInText(text: string, variables: ReadonlyMap<string, string>): string {
  return text.replaceAll(/\$?\$\{([A-Za-z_]\w*)(?::?[=-]([^}]*))?\}/g, (whole, name: string, defaultValue?: string) =>
    whole.startsWith('$$') ? whole.slice(1) : (variables.get(name) ?? defaultValue ?? whole),
  );
}

/** The names that the files use without an escape or a default, and that have no value. */
export function unsetVariables(files: GitFiles, variables: ReadonlyMap<string, string>): ReadonlySet<string> {
  const used = [...files.values()].flatMap((text) => text.match(/(?<=(?<!\$)\$\{)[A-Za-z_]\w*(?=\})/g) ?? []);
  return new Set(used.filter((name) => !variables.has(name)));
}
