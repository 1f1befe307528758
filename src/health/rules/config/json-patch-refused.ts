import type { Rule } from '../../rule.ts';

export const jsonPatchRefused: Rule = {
  id: 'json-patch-refused',
  component: 'install',
  title: 'A JSON patch cannot change a multi-document config',
  why: 'From Talos 1.12 on, generated configs have several documents. An empty patch can count as a JSON patch too.',
  remedy: 'Remove empty patches, and write the others as strategic merge patches.',
  texts: { other: ['JSON6902 patches are not supported for multi-document'] },
};
