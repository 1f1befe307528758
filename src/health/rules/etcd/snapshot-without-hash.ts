import type { Rule } from '../../rule.ts';

export const snapshotWithoutHash: Rule = {
  id: 'snapshot-without-hash',
  part: 'etcd',
  title: 'The snapshot has no checksum',
  why: "It is a copy of etcd's own file, or its download broke off.",
  remedy: '`ichor restore` checks the file, and accepts snapshots with or without a checksum.',
  texts: { talos: ['snapshot missing hash'] },
};
