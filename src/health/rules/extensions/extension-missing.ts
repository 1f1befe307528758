import { diffExtensions } from '../../../images/drift.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { cure } from '../../remedy.ts';
import { isExtensionPending, pendingOn } from '../../pending-edits.ts';

export const extensionMissing: Rule = {
  id: 'extension-missing',
  component: 'extensions',
  reads: ['observation'],
  normalDuring: ['run'],
  title: 'The node lacks an extension that the cluster file lists',
  why: 'Extensions are part of the image, so only an upgrade installs them. A new config does not.',
  remedy: ['Run ', cure('ichor apply'), ' to upgrade the node to the image with the extension.'],
  find: onNodes(
    ({ facts: { extensions }, name: node, wanted, isContainer }, { pending }) =>
      extensions !== undefined &&
      !isContainer && {
        evidence: diffExtensions(extensions, wanted.extensions ?? [])
          .added.filter((name) => !isExtensionPending(pendingOn(pending, node), name))
          .map((name) => `missing: ${name}`),
      },
  ),
};
