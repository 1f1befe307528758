/** Finds the SOPS Secrets and the namespaces that the releases of a chain need. Nothing is decrypted. */
import { isBelow, resolveInRepository, type GitDocument } from '../../../addons/git/held-chart.ts';
import type { Fields } from '../../../base/record.ts';
import { listAt, mapAt, textAt } from '../../../talos/effective/accessors.ts';
import type { DeployedChart } from './charts.ts';
import { nearest } from './clone.ts';

export interface WantedSecret {
  readonly name: string;
  /** Absent for the namespace of the GitOps tool. */
  readonly namespace?: string;
}

export interface FoundSecret extends WantedSecret {
  readonly file: string;
}

/** The SOPS Secrets of the bootstrap folder, those to which these charts refer, and one of Flux' `keys`. The check of the chain says whether one is missing. */
export function findSecrets(
  documents: readonly GitDocument[],
  charts: readonly DeployedChart[],
  near: string,
  keys: readonly string[],
): readonly FoundSecret[] {
  const encrypted = documents
    .filter(({ fields }) => fields['kind'] === 'Secret' && 'sops' in fields)
    .map(({ file, fields }) => ({ file, name: textAt(fields, 'metadata', 'name') ?? '' }));
  const bootstrapFolder = ({ file }: FoundSecret): string | undefined => /^(.*\/)?\.?bootstrap\//.exec(file)?.[0];
  const folders = nearest([...new Set(encrypted.flatMap((one) => bootstrapFolder(one) ?? []))], String, near);
  const found: FoundSecret[] = encrypted.filter((one) => folders.length === 1 && bootstrapFolder(one) === folders[0]);

  // With one key, Flux can decrypt the others.
  const keyFiles = keys.flatMap((key) => encrypted.filter(({ name }) => name === key));
  const lacksKey = charts.some(({ tool }) => tool === 'flux') && !keyFiles.some((one) => found.includes(one));
  const ofKey = lacksKey ? nearest(keyFiles, ({ file }) => file, near).slice(0, 1) : [];
  const ofCharts = charts.flatMap((chart) => referencedSecrets(chart, documents));

  for (const wanted of [...ofKey.map(({ name }) => ({ name })), ...ofCharts]) {
    if (found.some(({ name }) => name === wanted.name)) continue;
    const named = encrypted.filter(({ name }) => name === wanted.name);
    const [only, other] = nearest(named, ({ file }) => file, near);
    if (only !== undefined && other === undefined) found.push({ ...only, ...wanted });
  }

  return found;
}

function referencedSecrets(
  { file, name, source }: DeployedChart,
  documents: readonly GitDocument[],
): readonly WantedSecret[] {
  const specs = (test: (one: GitDocument) => boolean) =>
    documents.filter(test).map(({ fields }) => mapAt(fields, 'spec'));
  const above = specs(({ fields }) => {
    const path = textAt(fields, 'spec', 'path');
    return (
      fields['kind'] === 'Kustomization' && path !== undefined && isBelow(resolveInRepository('', path) ?? '', file)
    );
  });
  const own = specs((one) => one.file === file && textAt(one.fields, 'metadata', 'name') === name);
  const ofTool = [
    textAt(source.values, 'instance', 'sync', 'pullSecret') ?? [],
    above.flatMap((spec) => secretNames(listAt(spec, 'postBuild', 'substituteFrom'))),
  ].flat();
  const ofValues = own.flatMap((spec) => secretNames(listAt(spec, 'valuesFrom')));
  const namespace = source.storage ?? source.namespace;

  return [...ofTool.map((one) => ({ name: one })), ...ofValues.map((one) => ({ name: one, namespace }))];
}

function secretNames(references: readonly unknown[]): readonly string[] {
  return references.flatMap((one) => (textAt(one, 'kind') === 'Secret' ? (textAt(one, 'name') ?? []) : []));
}

/** Ichor creates a release's namespace anyway, but without the labels that admit privileged pods. */
export function findNamespaces(documents: readonly GitDocument[], names: readonly string[]): readonly Fields[] {
  const namespaces = documents.map(({ fields }) => fields).filter(({ kind }) => kind === 'Namespace');
  return [...new Set(names)].flatMap((name) => {
    const found = namespaces.find((one) => textAt(one, 'metadata', 'name') === name);
    const labels = Object.entries(mapAt(found, 'metadata', 'labels')).filter(([key]) =>
      key.startsWith('pod-security.'),
    );
    return labels.length === 0 || name === 'kube-system' ? [] : { name, labels: Object.fromEntries(labels) };
  });
}
