/** The ConfigMaps and Secrets that a kustomization generates. Their names get no hash, since references are written without it. */
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { folderOf, resolveInRepository, withDoubts, type GitDocument, type GitFiles } from './held-chart.ts';
import { namedBy } from './kustomize-targets.ts';

export function withGenerated(
  objects: readonly GitDocument[],
  kustomization: GitDocument,
  files: GitFiles,
): readonly GitDocument[] {
  let result = objects;
  for (const [key, kind] of Object.entries({ configMapGenerator: 'ConfigMap', secretGenerator: 'Secret' }))
    for (const generator of listField(kustomization.fields, key).map(fieldsOf)) {
      const made = generated(kind, generator, kustomization, files);
      const [base] = /^(?:merge|replace)$/.test(String(generator['behavior'])) ? namedBy(made.fields, result) : [];
      const merges = generator['behavior'] === 'merge';
      result =
        base === undefined ? [...result, made] : result.map((one) => (one === base ? onto(base, made, merges) : one));
    }

  return result;
}

/** The value of a key is null if Ichor has not read its file. */
function generated(kind: string, generator: Fields, { file, fields }: GitDocument, files: GitFiles): GitDocument {
  const dataFiles = listField(generator, 'files').map((entry) => {
    const [first = '', path = first] = String(entry).split('=');
    const key = String(entry).includes('=') ? first : first.slice(first.lastIndexOf('/') + 1);
    return [key, resolveInRepository(folderOf(file), path) ?? path] as const;
  });
  const data = [
    ...listField(generator, 'literals').map((entry) => {
      const [key = '', ...value] = String(entry).split('=');
      return [key, value.join('=').replace(/^(["'])(.*)\1$/s, '$2')] as const;
    }),
    ...dataFiles.map(([key, path]) => [key, files.get(path) ?? null] as const),
  ].map(([key, text]) => [key, kind === 'Secret' && text !== null ? Buffer.from(text).toString('base64') : text]);
  const option = (key: string): Fields => ({
    ...fieldsOf(fieldsOf(fields['generatorOptions'])[key]),
    ...fieldsOf(fieldsOf(generator['options'])[key]),
  });
  const metadata = {
    name: generator['name'],
    namespace: textField(generator, 'namespace'),
    labels: option('labels'),
    annotations: option('annotations'),
  };

  return withDoubts<GitDocument>(
    {
      file,
      fields: { apiVersion: 'v1', kind, metadata, data: Object.fromEntries(data) },
      dataFiles: Object.fromEntries(dataFiles),
    },
    { unknown: listField(generator, 'envs').map((path) => `the variables in ${String(path)}`) },
  );
}

function onto(base: GitDocument, made: GitDocument, merges: boolean): GitDocument {
  const old = fieldsOf(base.fields['metadata']);
  const added = fieldsOf(made.fields['metadata']);
  const both = (key: string): Fields => ({ ...fieldsOf(old[key]), ...fieldsOf(added[key]) });
  const metadata = { ...old, labels: both('labels'), annotations: both('annotations') };
  const data = { ...(merges && fieldsOf(base.fields['data'])), ...fieldsOf(made.fields['data']) };
  const dataFiles = { ...(merges && base.dataFiles), ...made.dataFiles };

  return withDoubts({ ...base, fields: { ...base.fields, metadata, data }, dataFiles }, made);
}
