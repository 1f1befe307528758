/** Which objects a Kustomize patch or replacement is for. */
import { RE2JS } from '@bufbuild/re2';
import { fieldsOf, textField, type Fields } from '../../base/record.ts';
import { nameOf, writtenNameOf, type GitDocument } from './held-chart.ts';
import { createMemo } from '../../base/once.ts';

/** Kustomize takes the parts of a `target` as regular expressions, and tries an object's written name and its current one. */
export function selector(target: Fields): (document: GitDocument) => boolean {
  const tests = new Map(['group', 'version', 'kind', 'name', 'namespace'].map((key) => [key, matcher(target, key)]));
  const matches = (key: string, ...values: readonly string[]): boolean => values.some((one) => tests.get(key)?.(one));

  return (document) => {
    const { kind, apiVersion, metadata } = document.fields;
    if (!matches('kind', String(kind))) return false;

    const [version = '', group = ''] = String(apiVersion).split('/').toReversed();
    const names = [writtenNameOf(document), nameOf(document)];

    return (
      matches('group', group) &&
      matches('version', version) &&
      matches('name', ...names.map(({ name }) => name)) &&
      matches('namespace', ...names.map(({ namespace }) => namespace ?? 'default')) &&
      hasLabels(fieldsOf(fieldsOf(metadata)['labels']), textField(target, 'labelSelector')) &&
      hasLabels(fieldsOf(fieldsOf(metadata)['annotations']), textField(target, 'annotationSelector'))
    );
  };
}

/** Many Kustomizations have the same target. */
const compiled = createMemo<RE2JS>(200);

function matcher(target: Fields, key: string): (value: string) => boolean {
  const pattern = textField(target, key);
  if (pattern === undefined) return () => true;
  if (/^[\w-]+$/.test(pattern)) return (value) => value === pattern;

  try {
    // RE2 has Go's syntax, and takes linear time for any pattern.
    const expression = compiled(pattern, () => new RE2JS(pattern));
    return (value) => expression.testExact(value);
  } catch {
    return () => false;
  }
}

/** A Kubernetes label selector: `a=b,c!=d,e,!f,g in (h,i),j notin (k)`. */
function hasLabels(labels: Fields, wanted = ''): boolean {
  return (wanted.match(/(?:[^,(]|\([^)]*\))+/g) ?? []).every((requirement) => {
    const [, not, key = '', operator, list = ''] =
      /^(!?)\s*([^\s!=(]+)\s*(?:(==?|!=|in\b|notin\b)\s*\(?([^)]*)\)?)?$/.exec(requirement.trim()) ?? [];
    const isSet = Object.hasOwn(labels, key);
    if (operator === undefined) return isSet === (not === '');
    const isListed = isSet && list.split(',').some((value) => value.trim() === String(labels[key]));
    return isListed !== (operator === '!=' || operator === 'notin');
  });
}

/** The objects that a merge patch without a `target` names. Without a namespace, it means its namesakes that never had one, or else all. */
export function namedBy(patch: Fields, objects: readonly GitDocument[]): ReadonlySet<GitDocument> {
  const { name, namespace } = nameOf({ file: '', fields: patch });
  const namesOf = (one: GitDocument) => [...(one.formerly ?? []), nameOf(one)].filter((id) => id.name === name);
  const named = objects.filter((one) => one.fields['kind'] === patch['kind'] && namesOf(one).length > 0);
  const exact = named.filter((one) =>
    namesOf(one).some((id) => (id.namespace ?? 'default') === (namespace ?? 'default')),
  );

  return new Set(exact.length > 0 || namespace !== undefined ? exact : named);
}
