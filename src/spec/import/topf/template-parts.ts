/**
 * Preserves a template's logic by rerunning it with different inputs. An input that is only printed becomes a placeholder. Settings that
 * depend on the node or role are split from those common to all nodes.
 */
import { parseAllDocuments, visit } from 'yaml';
import { IchorError } from '../../../base/errors.ts';
import { scalarsAsWritten } from '../../../base/yaml-text.ts';
import { minorOf, tagOf } from '../../../catalog/version.ts';
import { documentName } from '../../../talos/config-values.ts';
import { isRecord, valueAt } from '../../patch-facts.ts';
import { sameJson } from '../draft.ts';
import { plainDocuments } from '../plain-yaml.ts';
import { withoutSettings } from './patches.ts';
import type { TopfNode } from './project.ts';

/** The inputs of a template that differ between nodes, or change with an upgrade. Versions are spelt as in topf.yaml. */
export interface Inputs {
  readonly node: string;
  readonly address: string | undefined;
  readonly talos: string;
  readonly kubernetes: string;
  readonly schematic: string;
  readonly role: TopfNode['role'];
  readonly data: TopfNode['data'];
}

/** The inputs that the cluster file has as `${ichor.NAME}`. */
export type Placeholder = 'node' | 'address' | 'talos' | 'kubernetes';
export type Scope = 'cluster' | 'role' | 'node';

export interface TemplateParts {
  readonly parts: readonly { readonly scope: Scope; readonly text: string }[];
  /** Cluster file keys that the template depended on, but that no longer affect the imported parts. */
  readonly frozen: readonly string[];
}

/** `run` gives the template's patch for some inputs, and must succeed for `real`. */
export function templateParts(
  run: (inputs: Inputs) => string,
  real: Inputs,
  placeholders: readonly Placeholder[],
): TemplateParts {
  const probes = probesFor(real);
  const actual = plainDocuments(run(real));
  const tried = (
    inputs: Inputs,
    names: readonly Placeholder[],
    put: (name: Placeholder) => string,
  ): string | undefined => {
    try {
      return replaceInScalars(
        run(inputs),
        names.map((name) => [textOf(inputs, name), put(name)]),
      );
    } catch (reason) {
      // The template rejects this input, so the probe gives no information.
      if (reason instanceof IchorError) return undefined;
      throw reason;
    }
  };
  const printed = placeholders.filter((name) => {
    const text = tried({ ...real, [name]: probes[name] }, [name], () => textOf(real, name));
    return text !== undefined && sameJson(plainDocuments(text), actual);
  });
  const probed = { ...real, ...Object.fromEntries(printed.map((name) => [name, probes[name]])) };
  const general = (change: Partial<Inputs>) => tried({ ...probed, ...change }, printed, (name) => `\${ichor.${name}}`);
  const text = general({}) ?? run(real);
  const outputs = (...changes: readonly Partial<Inputs>[]) =>
    changes.flatMap((one) => general(one) ?? []).map(plainDocuments);
  const later = {
    talos: { talos: real.talos.replace(/\d.*/, '1.97.9871') },
    kubernetes: { kubernetes: real.kubernetes.replace(/\d.*/, '1.98.9872') },
    image: { schematic: 'f'.repeat(64) },
  };

  return {
    parts: splitByScope(text, {
      node: outputs(
        { node: probes.node },
        { address: probes.address },
        ...otherData(real.data).map((data) => ({ data })),
      ),
      role: outputs({ role: real.role === 'worker' ? 'control-plane' : 'worker' }),
    }),
    frozen: Object.entries(later).flatMap(([key, change]) =>
      outputs(change).every((other) => sameJson(other, plainDocuments(text))) ? [] : [key],
    ),
  };
}

/** Sentinel values that no real project uses. They keep the format and minor version of the inputs, so the template takes the same branches. */
function probesFor({ address, talos, kubernetes }: Inputs): Readonly<Record<Placeholder, string>> {
  return {
    node: 'ichorprobe-973x',
    address: address?.includes(':') === true ? '2001:db8::973:253' : '198.51.100.253',
    talos: talos.replace(/\d.*/, `${minorOf(talos)}.9871`),
    kubernetes: kubernetes.replace(/\d.*/, `${minorOf(kubernetes)}.9872`),
  };
}

function textOf(inputs: Inputs, name: Placeholder): string {
  return name === 'talos' || name === 'kubernetes' ? tagOf(inputs[name]) : (inputs[name] ?? '');
}

/** Data that another node could have: other values, empty values, or none. */
function otherData(data: Inputs['data']): readonly Inputs['data'][] {
  const other = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(other);
    if (isRecord(value)) return mapValues(value, other);
    return typeof value === 'boolean' ? !value : typeof value === 'number' ? value + 1 : `${String(value)}1`;
  };
  const empty = (value: unknown): unknown =>
    Array.isArray(value) ? [] : isRecord(value) ? mapValues(value, empty) : '';

  return [mapValues(data, other), mapValues(data, empty), {}];
}

function mapValues(map: Readonly<Inputs['data']>, change: (value: unknown) => unknown): Inputs['data'] {
  return Object.fromEntries(Object.entries(map).map(([key, value]) => [key, change(value)]));
}

/** Replaces inside scalars, so that a placeholder gets the quotes that it needs. */
function replaceInScalars(text: string, pairs: readonly (readonly [string, string])[]): string {
  const put = (value: string): string => pairs.reduce((result, [from, to]) => result.replaceAll(from, to), value);
  const documents = [...parseAllDocuments(text, { prettyErrors: false, customTags: scalarsAsWritten })];
  if (documents.some(({ errors }) => errors.length > 0)) return put(text);

  for (const document of documents)
    visit(document, {
      Scalar(_, scalar) {
        if (typeof scalar.value === 'string') scalar.value = put(scalar.value);
      },
    });

  // The second pass also replaces inside comments.
  return put(documents.map((document) => document.toString({ lineWidth: 0, directives: false })).join('---\n'));
}

type Documents = readonly unknown[];

/** Splits a patch by scope. Lists and named documents are never split, because a fragment would be invalid. */
function splitByScope(
  text: string,
  others: Readonly<Record<'node' | 'role', readonly Documents[]>>,
): TemplateParts['parts'] {
  const own = plainDocuments(text);
  const valuesAt = (documents: Documents, name: string, path: readonly string[]): Documents =>
    documents.filter((one) => documentName(one) === name).map((one) => valueAt(one, ...path));
  const scopeAt = (name: string, path: readonly string[]): Scope | undefined => {
    if (path.length === 1 && /^(apiVersion|kind|version)$/.test(path.join())) return undefined;

    const values = valuesAt(own, name, path);
    const differing = (['node', 'role'] as const).find((scope) =>
      others[scope].some((other) => !sameJson(valuesAt(other, name, path), values)),
    );
    if (name.includes('/')) return path.length === 0 ? (differing ?? 'cluster') : undefined;

    const isDivisible = values.some(
      (value) => isRecord(value) && Object.keys(value).some((key) => !/^(apiVersion|kind)$/.test(key)),
    );
    return isDivisible ? undefined : (differing ?? 'cluster');
  };
  const parts = (['cluster', 'role', 'node'] as const)
    .map((scope) => ({ scope, text: withoutSettings(text, (name, path) => (scopeAt(name, path) ?? scope) !== scope) }))
    .filter((part) => plainDocuments(part.text).length > 0);

  // Order matters if a patch deletes a document and sets it again, and splitting the patch would lose that order.
  const isOrdered = text.includes('$patch') && new Set(own.map(documentName)).size < own.length;
  const isUndivided = parts.every((part) => part.text === text);
  return isOrdered || isUndivided ? parts.slice(-1).map(({ scope }) => ({ scope, text })) : parts;
}
