/** Checks a gate that names Kubernetes objects and a condition. */
import { fieldsOf } from '../../base/record.ts';
import { visibleText } from '../../base/visible-text.ts';
import { namespacedName } from '../kinds/fields.ts';
import { parseAnyKind } from '../kinds/reported.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from '../port.ts';

interface ObjectCheck {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly condition: string;
}

export interface ClosedGate {
  readonly why: string;
  /** The cluster lacks the kind, or the named object. */
  readonly isMissing?: true;
}

/** Undefined if every selected object meets the condition. A missing kind closes the gate, or a typing error would switch it off. */
export async function checkObjects(
  server: ObjectServer,
  { apiVersion, kind, namespace, name, labels = {}, condition }: ObjectCheck,
  options: KubernetesCallOptions,
): Promise<ClosedGate | undefined> {
  const served = (await server.kinds(apiVersion, options)).find((one) => one.kind === kind);
  if (served === undefined) return { why: `the cluster has no kind ${kind} in ${apiVersion}`, isMissing: true };

  const place = served.isNamespaced && namespace !== undefined ? { namespace } : {};
  const selected = (await server.list({ apiVersion, plural: served.plural, ...place }, options))
    .filter(({ metadata }) => name === undefined || metadata.name === name)
    .filter(({ metadata }) => Object.entries(labels).every(([key, value]) => metadata.labels?.[key] === value));
  if (name !== undefined && selected.length === 0) return { why: `there is no ${kind} ${name}`, isMissing: true };

  const unmet = selected.flatMap((object) => whyUnmet(object, condition) ?? []);
  const more = unmet.length > 3 ? ` and ${unmet.length - 3} more` : '';
  return unmet.length === 0 ? undefined : { why: visibleText(`${kind} ${unmet.slice(0, 3).join(', ')}${more}`) };
}

/** A missing condition or field equals nothing. As in `kubectl wait`, the case of a condition does not matter. */
function whyUnmet(object: LiveObject, condition: string): string | undefined {
  const [subject = '', operator = '=', wanted = 'True'] = condition.split(/(!?=)(.*)/s);
  const found = subject.startsWith('status.') ? fieldOf(object, subject) : conditionOf(object, subject);
  const isEqual = found?.toLowerCase() === wanted.toLowerCase();
  if (isEqual === (operator === '=')) return undefined;

  const state = found === undefined ? `no ${subject}` : `${subject}=${found}`;
  return `${namespacedName(object)} has ${state}`;
}

function conditionOf(object: LiveObject, type: string): string | undefined {
  const { conditions } = parseAnyKind(object).status;
  return conditions.find((one) => one.type.toLowerCase() === type.toLowerCase())?.status;
}

function fieldOf(object: LiveObject, path: string): string | undefined {
  let value: unknown = object;
  for (const key of path.split('.')) value = fieldsOf(value)[key];
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  return typeof value === 'string' ? value : undefined;
}
