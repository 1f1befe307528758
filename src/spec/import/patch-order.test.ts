import { expect, test } from 'vitest';
import { sharedPatches } from './patch-order.ts';

const TIME = 'machine: { time: { servers: [10.0.4.1] } }';
const SYSCTL = 'machine: { sysctls: { vm.swappiness: "1" } }';
const OTHER_SYSCTL = 'machine: { sysctls: { vm.max_map_count: "262144" } }';
const SAME_SYSCTL = 'machine: { sysctls: { vm.swappiness: "60" } }';

test.each([
  [
    'a patch that sets unrelated values may move to the front',
    [
      [SYSCTL, TIME],
      [OTHER_SYSCTL, TIME],
    ],
    [TIME],
  ],
  ['patches that set one value keep their order', [[SAME_SYSCTL, SYSCTL], [SYSCTL]], []],
  ['a list that both add to keeps its order', [[TIME.replace('4.1', '4.2'), TIME], [TIME]], []],
  ['a JSON patch depends on the config', [['- { op: remove, path: /machine/time }', TIME], [TIME]], []],
  ['a deletion affects the whole subtree', [['machine: { time: { $patch: delete } }', TIME], [TIME]], []],
  [
    'documents with different names are independent',
    [['kind: LinkConfig\nname: a', 'kind: LinkConfig\nname: b'], ['kind: LinkConfig\nname: b']],
    ['kind: LinkConfig\nname: b'],
  ],
  [
    'no patch moves if the machines order them differently',
    [
      [SYSCTL, SAME_SYSCTL],
      [SAME_SYSCTL, SYSCTL],
    ],
    [],
  ],
])('%s', (_, lists, shared) => {
  expect(sharedPatches(lists.map((texts) => texts.map((text) => ({ text }))))).toEqual(shared);
});
