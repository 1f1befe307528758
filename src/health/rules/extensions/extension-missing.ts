import { diffExtensions } from '../../../images/drift.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

export const extensionMissing: Rule = {
  id: 'extension-missing',
  part: 'extensions',
  reads: ['observation'],
  normalDuring: ['run'],
  title: 'The node lacks an extension that the file has',
  why: 'Extensions come with the image, so only an upgrade brings them. A new config does not.',
  remedy: 'Run `ichor apply`: it upgrades the node to the image with the extension.',
  find: onNodes(
    ({ facts: { extensions }, wanted, isContainer }) =>
      extensions !== undefined &&
      !isContainer && {
        evidence: diffExtensions(extensions, wanted.extensions ?? []).added.map((name) => `missing: ${name}`),
      },
  ),
};
