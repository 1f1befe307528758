import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const snapshotWithoutHash: Rule = {
  id: 'snapshot-without-hash',
  component: 'etcd',
  title: 'The snapshot has no checksum',
  why: "The snapshot is a raw copy of etcd's database file, or its download was interrupted.",
  remedy: [conditional('ichor restore'), ' checks the file, and accepts snapshots with or without a checksum.'],
  texts: { talos: ['snapshot missing hash'] },
};
