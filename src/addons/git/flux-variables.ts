/** Substitutes Flux's `${NAME}` variables, as far as their values are in Git. */
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { documentsOf, type GitDocument, type GitFiles } from './held-chart.ts';
import { isFluxKustomization, preferReached, reachOf, type Reach } from './reach.ts';

/** The values of the variables in a file. */
export type FluxVariables = (file: string) => ReadonlyMap<string, string>;

/** Each variable with the values that it may have. */
type Candidates = ReadonlyMap<string, readonly string[]>;

/**
 * Collects the `postBuild` variables of a cluster. Undefined if no Kustomization substitutes variables. The innermost Kustomization that
 * deploys a file and has a variable decides. A variable with several possible values has none.
 */
export function fluxVariables(documents: readonly GitDocument[], isOfCluster: Reach): FluxVariables | undefined {
  const all = documents.filter((document) => isFluxKustomization(document) && postBuildsOf(document).length > 0);
  if (all.length === 0) return undefined;
  const scopes = preferReached(all, isOfCluster).map((document) => ({
    file: document.file,
    reach: reachOf(textField(fieldsOf(document.fields['spec']), 'path'), documents),
    candidates: new Map(postBuildsOf(document).flatMap((one) => [...candidatesOf(one, documents, isOfCluster)])),
  }));
  return (file) => {
    const deploying = scopes.filter(({ reach }) => reach(file));
    const relevant = deploying.length === 0 ? scopes : deploying;
    const variables = new Map<string, string>();
    for (const name of new Set(relevant.flatMap(({ candidates }) => [...candidates.keys()]))) {
      const having = relevant.filter(({ candidates }) => candidates.has(name));
      const innermost = having.filter(
        (one) => !having.some((other) => one.reach(other.file) && !other.reach(one.file)),
      );
      const [value, second] = new Set(innermost.flatMap(({ candidates }) => candidates.get(name) ?? []));
      if (value !== undefined && second === undefined) variables.set(name, value);
    }
    return variables;
  };
}

function postBuildsOf({ fields }: GitDocument): readonly Fields[] {
  const spec = fieldsOf(fields['spec']);
  // A patch may add `postBuild` to the Kustomizations that this one deploys.
  const patched = listField(spec, 'patches')
    .flatMap((patch) => documentsOf('', textField(fieldsOf(patch), 'patch') ?? ''))
    .map((patch) => fieldsOf(patch.fields['spec']));
  return [spec, ...patched].map((one) => fieldsOf(one['postBuild'])).filter((one) => Object.keys(one).length > 0);
}

/** A later entry of `substituteFrom` wins, and `substitute` wins over all. */
function candidatesOf(postBuild: Fields, documents: readonly GitDocument[], isOfCluster: Reach): Candidates {
  const layers = listField(postBuild, 'substituteFrom')
    .map(fieldsOf)
    .map(({ kind, name }) => {
      const named = documents.filter(
        ({ fields }) => fields['kind'] === kind && fieldsOf(fields['metadata'])['name'] === name,
      );
      // What the bootstrap chain supplies has no file.
      return preferReached(named, (file) => file === '' || isOfCluster(file)).map(({ fields }) =>
        fieldsOf(fields['data']),
      );
    });
  const candidates = new Map<string, readonly string[]>();
  for (const maps of [...layers, [fieldsOf(postBuild['substitute'])]])
    for (const name of maps.flatMap((map) => Object.keys(map)))
      candidates.set(
        name,
        maps.flatMap((map) => (name in map ? String(map[name]) : [])),
      );
  return candidates;
}

/** Substitutes the variables in all files. Variables whose value is not in Git stay as written. */
export function substituteInFiles(files: GitFiles, variables: FluxVariables): GitFiles {
  return new Map(
    [...files].map(([file, text]) => [file, text.includes('${') ? substituteInText(text, variables(file)) : text]),
  );
}

function substituteInText(text: string, variables: ReadonlyMap<string, string>): string {
  return text.replaceAll(/\$?\$\{([A-Za-z_]\w*)(?::?[=-]([^}]*))?\}/g, (whole, name: string, defaultValue?: string) =>
    whole.startsWith('$$') ? whole.slice(1) : (variables.get(name) ?? defaultValue ?? whole),
  );
}

/** The names that the files use without an escape or a default, and that have no value. */
export function unsetVariables(files: GitFiles, variables: FluxVariables): ReadonlySet<string> {
  return new Set(
    [...files].flatMap(([file, text]) => {
      const used = text.match(/(?<=(?<!\$)\$\{)[A-Za-z_]\w*(?=\})/g);
      if (used === null) return [];
      const known = variables(file);
      return used.filter((name) => !known.has(name));
    }),
  );
}
