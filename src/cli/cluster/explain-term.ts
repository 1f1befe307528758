/** Looks up a term among keys, rules, features, the catalogue, Talos documents and schematics. */
import { kubernetesNameOf } from '../../spec/kubernetes-name.ts';
import type { FeatureDefinition, FeatureDocument, FeatureNode } from '../../catalog/features/feature.ts';
import { FEATURES, findFeature } from '../../catalog/features/features.ts';
import { explainForeignTerm } from '../../catalog/elsewhere.ts';
import { explain } from '../../catalog/explain.ts';
import { EXTENSIONS, extensionsOf } from '../../catalog/extensions/extensions.ts';
import { HARDWARE } from '../../catalog/hardware/hardware.ts';
import { KERNEL_ARGUMENTS } from '../../catalog/kernel-args/data.ts';
import { nearestSeveral } from '../../catalog/nearest.ts';
import { probesOfFeature } from '../../catalog/probes/capability-probes.ts';
import { describeProbe } from '../../catalog/probes/probe.ts';
import { tagOf } from '../../catalog/version.ts';
import { TALOS_MINORS } from '../../catalog/versions.ts';
import { explainSchematic, wellKnownSchematic } from '../../images/explain-schematic.ts';
import type { Fetch } from '../../images/http.ts';
import { createFactoryClient } from '../../images/factory/client.ts';
import type { ImagePart } from '../../images/image-request.ts';
import { PUBLIC_FACTORY } from '../../images/urls.ts';
import type { Cluster } from '../../spec/model.ts';
import { wallClock } from '../../base/system.ts';
import { isSchematicId, parseSchematic } from '../../talos/schematic/schematic.ts';
import type { Answer } from './answer.ts';
import {
  partialAnswers,
  REFERENCE_LISTS,
  referenceAnswers,
  referenceList,
  similarReferenceTerms,
} from './explain-reference.ts';
import { documentAnswers, documentKinds, documentList } from './explain-document.ts';
import { imageOf } from '../../images/node-image.ts';

export interface ExplainTermOptions {
  readonly talos: string;
  /** Used to recognise the schematics of the cluster's nodes. */
  readonly cluster: Cluster | undefined;
  /** The factory to query for unknown schematics. Defaults to the public one. */
  readonly factory: string | undefined;
  readonly fetch: Fetch;
  readonly signal: AbortSignal;
}

/** Returns each meaning of the term; empty if the term is unknown. */
export async function explainTerm(written: string, question: ExplainTermOptions): Promise<readonly Answer[]> {
  if (isSchematicId(written)) return explainId(written, question);

  const term = canonicalCase(written.replace(/^features\.(?=[\w-]+$)/, ''));
  const list = listAnswer(term, question.talos);
  const own = referenceAnswers(term);
  if (list !== undefined) return [list, ...own];

  const feature = findFeature(term);
  const known = explain(term, question.talos);
  const answers = [
    ...(feature.kind === 'exact' ? [featureAnswer(feature.definition, question.talos)] : []),
    ...known.flatMap((meaning): readonly Answer[] =>
      meaning.kind === 'unknown'
        ? []
        : [{ kind: meaning.kind.replace('-', ' '), title: term, lines: meaning.text, source: meaning.source }],
    ),
    ...documentAnswers(term, question.talos),
    ...nonTalosTermAnswers(term),
    ...(own.length > 0 ? own : partialAnswers(term)),
  ];
  if (answers.length > 0) return answers;

  const near = [
    ...similarReferenceTerms(term),
    ...nearestSeveral(term, documentKinds(question.talos), 2),
    ...(feature.kind === 'unknown' && feature.nearest !== undefined ? [feature.nearest] : []),
    ...known.flatMap((meaning) => (meaning.kind === 'unknown' ? meaning.nearest : [])),
  ];

  return near.length === 0
    ? []
    : [
        {
          kind: 'unknown',
          title: term,
          lines: [`Ichor does not know this term. Similar: ${[...new Set(near)].join(', ')}.`],
        },
      ];
}

/** Corrects the case of a known term, such as `I915` or `uservolumeconfig`. */
function canonicalCase(term: string): string {
  const known = [
    ...LISTS,
    ...FEATURES.map(({ name }) => name),
    ...HARDWARE.map(({ name }) => name),
    ...EXTENSIONS.map(({ name }) => name),
    ...KERNEL_ARGUMENTS.map(({ key }) => key),
    ...TALOS_MINORS.flatMap(documentKinds),
  ];
  if (known.includes(term)) return term;

  return known.find((name) => name.toLowerCase() === term.toLowerCase()) ?? term;
}

const LISTS = ['features', 'hardware', 'extensions', 'arguments', 'documents', ...REFERENCE_LISTS];

function listAnswer(term: string, talos: string): Answer | undefined {
  const rows = (entries: readonly (readonly [string, string])[]): readonly string[] => {
    const width = Math.max(...entries.map(([name]) => name.length));
    return entries.map(([name, what]) => `${name.padEnd(width)}  ${what}`);
  };
  const own = referenceList(term);
  if (own !== undefined) return { kind: 'list', title: term, lines: rows(own) };

  switch (term) {
    case 'features':
      return { kind: 'list', title: term, lines: rows(FEATURES.map(({ name, title }) => [name, title])) };
    case 'hardware':
      return { kind: 'list', title: term, lines: rows(HARDWARE.map(({ name, title }) => [name, title])) };
    case 'extensions':
      return {
        kind: 'list',
        title: term,
        lines: rows(extensionsOf(talos).map(({ name, purpose }) => [name, purpose])),
      };
    case 'arguments':
      return { kind: 'list', title: term, lines: rows(KERNEL_ARGUMENTS.map(({ key, meaning }) => [key, meaning])) };
    case 'documents':
      return { kind: 'list', title: term, lines: rows(documentList(talos)) };
    default:
      return undefined;
  }
}

function featureAnswer(definition: FeatureDefinition, talos: string): Answer {
  const {
    title,
    options,
    image,
    manifests,
    inCluster,
    addon,
    notDone = [],
    removal,
    stays = [],
    notes = [],
    source,
    name,
  } = definition;
  const example = { options: {}, node: exampleNode(talos), cluster: EXAMPLE_CLUSTER };
  const { extensions = [], modules = [], sysctls = {} } = image?.(example) ?? {};
  const lines = [
    `${title}.`,
    ...(extensions.length === 0 ? [] : [`Extensions: ${extensions.join(', ')}.`]),
    ...(modules.length === 0 ? [] : [`Kernel modules: ${modules.map((module) => module.name).join(', ')}.`]),
    ...Object.entries(sysctls).map(([key, value]) => `Sysctl: ${key}=${value}.`),
    ...Object.entries(options).map(
      ([key, { kind, brief, isRequired, values }]) =>
        `Option ${key} (${isRequired === true ? 'required, ' : ''}${values === undefined ? kind : values.join(' or ')}): ${brief}.`,
    ),
    ...probesOfFeature(definition, example).map((probe) => `Check: ${describeProbe(probe)}.`),
    ...(manifests?.(example) ?? []).map((object) => `In the cluster, created by Ichor: ${objectName(object)}.`),
    ...(inCluster === undefined
      ? []
      : [
          `In the cluster, ${addon === undefined ? 'not installed by Ichor' : 'installed with `install: true`'}: ${inCluster}.`,
        ]),
    ...notDone.map((step) => `Not done by Ichor: ${step}.`),
    ...(definition.files === undefined ? [] : [`To export the files: \`ichor export feature ${name}\`.`]),
    ...removal.map((step, index) => `To remove, ${index + 1}: ${step}`),
    ...stays.map((text) => `After the removal, ${text}.`),
    ...notes,
  ];

  return { kind: 'feature', title: name, lines, source };
}

function objectName({ kind, metadata }: FeatureDocument): string {
  const name = typeof metadata === 'object' && metadata !== null && 'name' in metadata ? String(metadata.name) : '';
  return `${String(kind)} ${name}`;
}

const EXAMPLE_CLUSTER = {
  name: 'cluster',
  pods: [],
  services: [],
  nodeCount: 1,
  featureNodeCount: 1,
  nodesSharing: () => 1,
};

function exampleNode(talos: string): FeatureNode {
  return {
    name: 'node',
    kubernetesName: kubernetesNameOf({ name: 'node', patches: [] }),
    role: 'worker',
    talos,
    platform: 'metal',
    arch: 'amd64',
    isVirtual: false,
    volumes: [],
    isPatched: () => false,
  };
}

function nonTalosTermAnswers(term: string): readonly Answer[] {
  const found = explainForeignTerm(term);
  return found === undefined ? [] : [{ kind: 'not of Talos', title: term, lines: [found.text], source: found.source }];
}

async function explainId(
  id: string,
  { talos, cluster, factory, fetch, signal }: ExplainTermOptions,
): Promise<readonly Answer[]> {
  const own = cluster === undefined ? undefined : explainClusterSchematic(id, cluster);
  if (own !== undefined) return [own];

  const familiar = wellKnownSchematic(id);
  const base = factory ?? PUBLIC_FACTORY;
  const text =
    familiar === undefined ? await createFactoryClient({ base, fetch, clock: wallClock }).read(id, signal) : undefined;
  const schematic = familiar ?? (text === undefined ? undefined : parseSchematic(text));
  if (schematic === undefined)
    return [{ kind: 'schematic', title: id, lines: [`${base} does not know this schematic.`] }];

  const parts = explainSchematic(schematic, tagOf(talos));
  return [
    {
      kind: 'schematic',
      title: id,
      lines: parts.length === 0 ? ['Plain Talos: no extensions, no arguments.'] : parts.map(describeImageComponent),
      source: familiar === undefined ? `${base}/schematics/${id}` : undefined,
    },
  ];
}

function explainClusterSchematic(id: string, cluster: Cluster): Answer | undefined {
  const images = cluster.nodes
    .map((node) => ({ node, image: imageOf(cluster, node) }))
    .filter(({ image }) => image.schematicId === id || image.schematicIdOlder === id);
  const [first] = images;
  if (first === undefined) return undefined;

  const lines = [
    `Used by ${images.map(({ node }) => node.name).join(', ')}.`,
    ...first.image.explain.map(describeImageComponent),
  ];

  return { kind: 'schematic', title: id, lines };
}

export function describeImageComponent({ kind, text, because, purpose }: ImagePart): string {
  return `${kind.replace('-', ' ')} ${text}: ${purpose || 'no description'} (${because})`;
}
