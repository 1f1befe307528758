/** Parses `topf.yaml` as topf does, and reports unknown keys. */
import * as z from 'zod';
import { IchorError } from '../../../base/errors.ts';
import { tagOf, tryParseVersion } from '../../../catalog/version.ts';
import { isRecord } from '../../patch-facts.ts';
import type { ImportNote } from '../note.ts';
import { documentsOfFile } from '../plain-yaml.ts';

/** Go's YAML library accepts any scalar for a string field. */
const text = z.union([z.string(), z.number(), z.boolean()], 'expected text').transform(String);
const version = text.refine((value) => tryParseVersion(value) !== undefined, 'expected a version such as v1.13.9');
const data = z.record(z.string(), z.unknown(), 'expected a map').default({});

const image = {
  talosVersion: version.optional(),
  schematicId: text.optional(),
  factory: text.optional(),
  platform: text.optional(),
  secureboot: z.boolean('expected true or false').optional(),
};

const node = z.looseObject({
  host: text,
  ip: text.optional(),
  role: z.enum(['control-plane', 'worker'], 'expected control-plane or worker'),
  classes: z.array(text).default([]),
  data,
  ...image,
});

const project = z.looseObject({
  clusterName: text,
  clusterEndpoint: text,
  kubernetesVersion: version,
  ...image,
  patchesDir: text.default('.'),
  secretsPath: text.default('secrets.yaml'),
  secretsProvider: text.optional(),
  nodesProvider: text.optional(),
  data,
  nodes: z.array(node, 'expected a list').default([]),
});

export type TopfProject = z.output<typeof project>;
export type TopfNode = z.output<typeof node>;

export function parseTopf(written: string, file: string): TopfProject {
  const [document] = documentsOfFile(written, file);
  if (document === undefined)
    throw new IchorError('invalid-input', `${file} is empty, or has only comments`, {
      hint: 'Specify the file that has `clusterName` and `nodes`.',
    });

  const result = project.safeParse(withoutNulls(document));
  if (!result.success) {
    const problems = result.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
    throw new IchorError('invalid-input', `${file}: ${problems.join('; ')}`);
  }

  if ('configDir' in result.data)
    throw new IchorError('invalid-input', `${file} has \`configDir\`, which topf refuses too`, {
      hint: 'Write `patchesDir` and `secretsPath` in its place.',
    });

  const optedOut = result.data.nodes.find(({ secureboot }) => secureboot === false);
  if (result.data.secureboot === true && optedOut !== undefined)
    throw new IchorError(
      'invalid-input',
      `${file}: ${optedOut.host} has \`secureboot: false\` in a cluster with \`secureboot: true\`, which topf ignores up to 0.6 and follows from 0.7 on`,
      { hint: 'Set `secureboot` on the nodes alone, or use `ichor import cluster`, which asks the nodes.' },
    );

  return result.data;
}

/** Treats null as unset, except in `data`, where a template may look the key up. */
function withoutNulls(value: unknown): unknown {
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).filter(([, inner]) => inner !== null);
  return Object.fromEntries(
    entries.map(([key, inner]) => [key, key === 'nodes' && Array.isArray(inner) ? inner.map(withoutNulls) : inner]),
  );
}

export function projectNotes(read: TopfProject, file: string): readonly ImportNote[] {
  const unknown = [
    ...Object.keys(read).filter((key) => !(key in project.shape)),
    ...read.nodes.flatMap((one, index) =>
      Object.keys(one)
        .filter((key) => !(key in node.shape))
        .map((key) => `nodes[${index}].${key}`),
    ),
  ];
  const note = (kind: ImportNote['kind'], what: string, reason: string): ImportNote => ({
    kind,
    place: file,
    what: `\`${what}\``,
    reason,
  });

  return [
    ...unknown.map((key) => note('lost', key, 'Ichor does not know this topf key')),
    ...(read.nodesProvider === undefined
      ? []
      : [note('lost', 'nodesProvider', 'Ichor does not run the provider, so its nodes are not in the cluster file')]),
    ...(read.talosVersion === undefined
      ? [note('check', 'talosVersion', 'the version is missing: set `talos` to the version that the nodes run')]
      : []),
  ];
}

/** A node's patch folders, relative to `patchesDir`, in the order they are applied. */
export function foldersOf({ role, classes, host }: TopfNode): readonly string[] {
  return ['all', role, ...classes.map((name) => `class/${name}`), `node/${host}`];
}

/** `schematic` is the resolved id, not an `@file` reference. */
export function installerOf(
  read: TopfProject,
  one: TopfNode,
  { schematic, talos }: { readonly schematic: string; readonly talos: string },
): string {
  const secureboot = one.secureboot === true || read.secureboot === true ? '-secureboot' : '';
  const repository = `${one.factory ?? read.factory ?? 'factory.talos.dev'}/${one.platform ?? read.platform ?? 'metal'}-installer${secureboot}`;
  return `${repository}/${schematic}:${tagOf(one.talosVersion ?? talos)}`;
}
