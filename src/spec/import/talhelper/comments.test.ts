import { expect, test } from 'vitest';
import { commentsOf } from './comments.ts';

test('a comment attaches to the next or same-line value, or to the previous value if indented deeper than the next line', () => {
  const text = `# the cluster
clusterName: home # as in DNS
nodes:
  # the first
  - hostname: cp-1
    nameservers:
      - 1.1.1.1
      # - 8.8.8.8
  - hostname: cp-2
    patches:
      - |
        # part of the patch
        machine: {}
# the end
`;

  expect(commentsOf(text).map(({ place, above, beside, below }) => ({ place, above, beside, below }))).toEqual([
    { place: 'clusterName', above: ['# the cluster'], beside: '# as in DNS', below: [] },
    { place: 'nodes[0]', above: ['# the first'], below: [] },
    { place: 'nodes[0].nameservers[0]', above: [], below: ['# - 8.8.8.8'] },
    { place: 'nodes', above: [], below: ['# the end'] },
  ]);
});
