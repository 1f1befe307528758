import { expect, test } from 'vitest';
import type { DraftPatch } from './draft.ts';
import { factorOutSharedValues } from './factored.ts';

const patches = (owner: string, count: number): DraftPatch[] =>
  Array.from({ length: count }, (_, index) => ({ text: `machine: { nodeLabels: { ${owner}-${index}: "1" } }\n` }));

const COUNTS = [0, 1, 2].flatMap((cluster) => [0, 1, 2].map((role) => [cluster, role] as const));

test.each(COUNTS)(
  'the only node of a role keeps its own patches, with %i cluster and %i role patches',
  (clusterCount, roleCount) => {
    const roles = ['controlplane', 'worker'] as const;
    const nodes = roles.map((role) => ({
      name: `${role}-1`,
      role,
      values: {},
      sharedPatches: [...patches('cluster', clusterCount), ...patches(role, roleCount)],
      patches: patches(`${role}-1`, 2),
    }));

    const spec = factorOutSharedValues({ header: [], values: {}, patches: [], comments: {}, nodes });

    expect(spec.patches).toEqual(patches('cluster', clusterCount));
    expect(spec.classes.map((roleClass) => roleClass.patches)).toEqual(roles.map((role) => patches(role, roleCount)));
    expect(spec.nodes.map((node) => node.patches)).toEqual(nodes.map((node) => node.patches));
  },
);
