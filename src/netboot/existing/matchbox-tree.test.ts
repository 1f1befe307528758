import { expect, it } from 'vitest';
import { readMatchboxTree } from './matchbox-tree.ts';

const group = (profile: string, selector?: object): string => JSON.stringify({ id: 'x', profile, selector });
const TREE = new Map([
  [
    'profiles/talos.json',
    JSON.stringify({
      boot: {
        kernel: '/assets/k',
        initrd: ['/assets/i'],
        args: ['a=1', 'talos.config=http://10.0.4.2/assets/cp.yaml'],
      },
    }),
  ],
  ['profiles/other.json', JSON.stringify({ boot: { kernel: '/assets/other', initrd: [], args: [] } })],
  ['groups/by-mac.json', group('talos', { mac: '00-23-24-00-00-01' })],
  ['groups/by-both.json', group('other', { mac: '00:23:24:00:00:01', arch: 'arm64' })],
  ['groups/default.json', group('gone')],
]);
const find = (labels: Readonly<Record<string, string>>) => readMatchboxTree(TREE).find(new Map(Object.entries(labels)));

it.each([
  ['its MAC, however it is written', { mac: '0023.2400.0001' }, 'by-mac', '/assets/k'],
  ['the most selectors', { mac: '00:23:24:00:00:01', arch: 'arm64' }, 'by-both', '/assets/other'],
])("a machine's group is chosen as in matchbox: by %s", (_name, labels, id, kernel) => {
  expect(find(labels)).toMatchObject({ group: id, kernel });
});

it("a profile's unprotected config URL is removed and reported", () => {
  expect(find({ mac: '00:23:24:00:00:01' })?.args).toEqual(['a=1']);
  expect(readMatchboxTree(TREE).problems.join('\n')).toContain('profiles/talos.json sets talos.config');
});

it('groups that can never match, and missing profiles, are reported', () => {
  expect(find({ mac: '00:00:00:00:00:99' })).toBeUndefined();
  const { problems } = readMatchboxTree(
    new Map([
      ...TREE,
      ['groups/placeholder.json', group('talos', { mac: 'AA:BB:CC:..' })],
      ['groups/twice.json', group('talos', { mac: '00:23:24:00:00:01' })],
      ['groups/shout.json', group('talos', { MAC: '00:23:24:00:00:02' })],
      ['groups/comment.json', '{ # no JSON\n}'],
    ]),
  );

  for (const problem of [
    'groups/default.json refers to the profile "gone", which does not exist',
    'groups/placeholder.json matches no machine: "AA:BB:CC:.." is not a MAC address',
    /groups\/(twice|by-mac)\.json is never chosen/,
    'groups/shout.json matches no machine: its selector must use mac, not MAC',
    'groups/comment.json is not valid JSON',
  ])
    expect(problems.join('\n')).toMatch(problem);
});

const withBoot = (boot: object) =>
  readMatchboxTree(
    new Map([
      ['groups/all.json', group('p')],
      ['profiles/p.json', JSON.stringify({ boot: { kernel: '/assets/k', ...boot } })],
    ]),
  );

it.each([
  { args: ['a=1 talos.config=http://10.0.4.2/cp.yaml', 'b=${uuid}'] },
  { args: ['talos.config.inline=KLUv  a=1', 'b=${uuid} "talos.config=x"'] },
  { kernel: '/assets/k talos.config=http://10.0.4.2/cp.yaml a=1', args: ['b=${uuid}'] },
])('talos.config is removed from anywhere in the kernel command line: %j', (boot) => {
  expect(withBoot(boot).find(new Map())).toMatchObject({ kernel: '/assets/k', args: ['a=1', 'b=${uuid}'] });
});

it.each(
  ['a\nshell', 'a\rb', 'a || shell', 'a && shell', 'a ; shell', 'a #b'].flatMap((text) => [
    { args: [text] },
    { initrd: [text] },
    { kernel: text },
  ]),
)('a profile that would break out of its iPXE command is reported and not served: %j', (boot) => {
  const tree = withBoot(boot);

  expect(tree.find(new Map())).toBeUndefined();
  expect(tree.problems).toEqual([expect.stringContaining('profiles/p.json is not served: its `boot` section')]);
});

it.each([`${'['.repeat(200_000)}${']'.repeat(200_000)}`, '{"toString":1}'].map((value, index) => ({ value, index })))(
  'a group with a non-string value is reported as a problem, without a crash: $index',
  ({ value }) => {
    const { problems } = readMatchboxTree(
      new Map([['groups/g.json', `{"profile":${value},"selector":{"mac":${value}}}`]]),
    );

    expect(problems[0]).toContain('groups/g.json');
  },
);
