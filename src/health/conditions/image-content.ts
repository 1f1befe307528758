/**
 * Every node has exactly the extensions that its image should have. For a custom installer this is the only check of its content.
 */
import { isContainer } from '../../catalog/platforms.ts';
import { isFactoryImage, type WantedImage, extensionDrift } from '../../images/drift.ts';
import type { BootedImage } from '../../talos-api/resources/extensions.ts';
import { skipped, type HealthCheck } from '../check.ts';
import { askEach } from '../every-node.ts';
import { combineNodeAnswers } from '../combined-verdict.ts';
import type { NodeReaders } from '../probes/node-readers.ts';
import { isExtensionPending, pendingOn, type PendingOnNode } from '../pending-edits.ts';

export function imageContent(nodes: NodeReaders): HealthCheck {
  return {
    name: 'image-content',
    title: 'nodes have the expected extensions',
    stage: 'parts',
    async check(input) {
      const machines = input.nodes.filter(({ spec }) => !isContainer(spec));
      if (machines.length === 0) return skipped('containers have no extensions');

      const booted = await askEach(input, machines, (node) => nodes.readerOf(node).image());
      const problems = booted.map((answer) =>
        answer.kind === 'unasked'
          ? answer
          : {
              ...answer,
              value: problemOf(
                answer.value,
                input.images.get(answer.node.spec.name),
                pendingOn(input.pending, answer.node.spec.name),
              ),
            },
      );
      const seen = booted.flatMap((answer) =>
        answer.kind === 'asked' ? [`${answer.node.spec.name}: ${contentText(answer.value)}`] : [],
      );

      return combineNodeAnswers(problems, seen);
    },
  };
}

/** Describes how the booted image differs from the wanted one. Undefined if they match, or if the wanted image is unknown. */
function problemOf(
  { extensions, schematic }: BootedImage,
  wanted: WantedImage | undefined,
  pending: PendingOnNode,
): string | undefined {
  if (wanted === undefined) return undefined;
  if (wanted.extensions === undefined) {
    // The schematic's content is unknown, so compare only its id.
    if (pending.hasNewImage && pending.imageFaults?.hasOtherSchematic !== true) return undefined;
    const ids = [wanted.schematicId, wanted.schematicIdOlder];
    if (!isFactoryImage(wanted) || schematic === undefined || ids.includes(schematic.id)) return undefined;
    return `runs schematic ${schematic.id.slice(0, 12)}…, not ${wanted.schematicId.slice(0, 12)}…`;
  }

  const drift = extensionDrift(
    extensions.map(({ name }) => name),
    wanted,
  );
  const isFault = (name: string): boolean => !isExtensionPending(pending, name);
  const added = drift.added.filter(isFault);
  const removed = drift.removed.filter(isFault);
  const parts = [
    ...(added.length === 0 ? [] : [`the image does not have ${added.join(', ')}`]),
    ...(removed.length === 0 ? [] : [`it has ${removed.join(', ')}, which the cluster file does not list`]),
  ];

  return parts.length === 0 ? undefined : parts.join('; ');
}

function contentText({ extensions, schematic }: BootedImage): string {
  const names = extensions.map(({ name, version }) => `${name} ${version}`).toSorted();
  return [
    names.length === 0 ? 'no extensions' : names.join(', '),
    ...(schematic === undefined ? [] : [`schematic ${schematic.id.slice(0, 12)}…`]),
  ].join('; ');
}
