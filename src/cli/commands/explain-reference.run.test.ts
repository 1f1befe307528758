/** `ichor explain` for Ichor's own terms. */
import { afterAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { sampled } from '../../../test/support/runs.ts';
import { RULES } from '../../reference/rules/rules.ts';
import { exampleLines, keyFacts, optionFacts } from '../../spec/schema/key-facts.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

async function titlesOf(term: string) {
  const { stdout } = await folder.run(['explain', term, '-o', 'json']);
  return (JSON.parse(stdout).answers ?? []).map(({ kind, title }: Record<string, string>) => `${kind} ${title}`);
}

it('every key, feature option and rule has an answer under its own name', async () => {
  const names = [...keyFacts(), ...optionFacts()].map(({ name }) => `key ${name}`);
  const unanswered = [];
  for (const name of sampled([...names, ...[...RULES.keys()].map((rule) => `rule ${rule}`)]))
    if (!(await titlesOf(name.replace(/^\w+ /, ''))).includes(name)) unanswered.push(name);

  expect(names.length).toBeGreaterThan(250);
  expect(unanswered).toEqual([]);
});

it.each([
  ['network.vip', 'key network.vip'],
  ['vip', 'key network.vip'],
  ['maxunavailable', 'key limits.maxUnavailable'],
  ['nodes.cp-1.links[0].mtu', 'key nodes.NAME.links[].mtu'],
  ['classes.gpu.image.extensions+', 'key image.extensions'],
  ['volumes.data.disk.serial', 'key install.disk.serial'],
  ['nodes.w-1.role', 'key nodes.NAME.role'],
  ['features.longhorn', 'feature longhorn'],
  ['features.longhorn.nodes', 'key features.NAME.nodes'],
  ['tailscale.authKey', 'key features.tailscale.authKey'],
  ['version', 'keys version'],
  ['[no-identity]', 'rule no-identity'],
  ['erase:w-1/sda', 'consent erase'],
  ['gateway-unreachable', 'diagnosis gateway-unreachable'],
  ['rules', 'list rules'],
])('the first answer for `%s` is %s', async (term, title) => {
  expect((await titlesOf(term))[0]).toBe(title);
});

it('a key is explained with its type, default, effect and an example to paste', async () => {
  expect((await folder.run(['explain', 'volumes.data.filesystem'])).stdout).toBe(`volumes.NAME.filesystem (key)
  The file system.
  Type: \`xfs\` or \`ext4\`
  Default: \`xfs\`
  Valid at: the top level, a class or a node
  When it changes: The volume is erased and recreated, after you confirm it.
  Example:
    volumes:
      data:
        filesystem: ext4
`);
});

it('the example of every key is YAML that has the value at its path', () => {
  for (const key of keyFacts()) {
    let value = parse(exampleLines(key).join('\n'));
    for (const part of key.name.replaceAll('[]', '.0').split('.'))
      value = part === 'NAME' ? Object.values(value)[0] : value[part];

    expect(value, key.name).toEqual(parse(key.example));
  }
});

it.each([
  ['no-identity', '- { rule: no-identity, reason: "…" }'],
  ['duplicate-mac', 'It cannot be accepted: it is an error.'],
  ['no-identiy', 'Similar: no-identity'],
  ['network.vpi', 'Similar: network.vip'],
])('the answer for `%s` has "%s"', async (term, expected) => {
  expect((await folder.run(['explain', term])).stdout).toContain(expected);
});
