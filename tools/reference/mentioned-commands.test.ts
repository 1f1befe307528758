/** Every `ichor …` in a message, a hint or a comment of the product is a command line that the real parser accepts. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  buildApplication,
  run,
  text_en,
  UnsatisfiedFlagError,
  UnsatisfiedPositionalError,
  ArgumentParseError,
  EnumValidationError,
} from '@stricli/core';
import { expect, test } from 'vitest';
import { messageOf } from '../../src/base/errors.ts';
import { applicationFor } from '../../src/cli/application.ts';
import type { Target } from '../../src/cli/command-loaders.ts';
import { CONSENT_ACTIONS } from '../../src/lifecycle/core/consent/consent.ts';
import { silentContext } from '../../test/support/cli-in-process.ts';

const ROOT = join(import.meta.dirname, '../..');
/** Stands for an expression in a template, which may give any number of words. */
const ANY = '…';

/** The command lines in a source text, without `ichor`. Each starts at a quote or after a label, and ends at the next quote. */
function mentionsIn(text: string): readonly string[] {
  return [...text.matchAll(/(?<=[`'"] *|Next: |&& )ichor (?=[a-z$-])/g)].map(({ index }) => {
    let line = '';
    let depth = 0;

    for (let at = index + 'ichor '.length; at < text.length; at += 1) {
      const character = text.charAt(at);
      if (depth > 0) depth += Number(character === '{') - Number(character === '}');
      else if (text.startsWith('${', at)) [line, depth, at] = [line + ANY, 1, at + 1];
      else if (/[`'"\\\n]/.test(character)) break;
      else line += character;
    }

    return line.split(/ [<>|&#(]|: /)[0]?.trim() ?? '';
  });
}

/** Why the line is no command; empty if it is one. A mention may leave arguments out, and have placeholders in capitals. */
async function objections(line: string): Promise<readonly string[]> {
  const choice = /[\w-]+(\|[\w-]+)+/.exec(line)?.[0];
  if (choice !== undefined)
    return (await Promise.all(choice.split('|').map((one) => objections(line.replace(choice, one))))).flat();

  const words = line
    .replace(/^help( all)?/, '')
    .replaceAll(/(?<=^[a-z -]*[a-z]|--[a-z-]+)…+/g, '')
    .split(' ')
    .filter(Boolean);
  const { root, config } = await applicationFor(words);
  let target: Target | undefined = root;

  while (target !== undefined && 'getAllEntries' in target) {
    const [word] = words;
    if (word === undefined || isPlaceholder(word) || word === '--help' || word === '--version') return [];
    const below: Target | undefined = target.getRoutingTargetForInput(word);
    if (below !== undefined) words.shift();
    target = below ?? target.getDefaultCommand();
  }

  if (target === undefined) return [`there is no command ${words[0]}`];
  if (line.startsWith('talosctl -- ')) return ['the node is missing'];

  const found = [...line.matchAll(/(?:--confirm |,)([a-z]+):/g)].flatMap(([, action]) =>
    CONSENT_ACTIONS.some((one) => one === action) ? [] : `there is no consent ${action}`,
  );
  const exceptionWhileParsingArguments = (reason: unknown): string => {
    if (!isExcused(reason)) found.push(messageOf(reason));
    return '';
  };
  const localization = { loadText: () => ({ ...text_en, exceptionWhileParsingArguments }) };
  const idle = buildApplication(
    { ...target, loader: async () => () => undefined },
    { name: 'ichor', scanner: config.scanner, localization },
  );

  // Only the value of a flag has to stay: any other expression may be empty.
  const typed = words.filter(
    (word, index) => !/^…+$/.test(word) || (words[index - 1]?.startsWith('-') === true && index < words.length - 1),
  );
  await run(idle, typed, silentContext('/').context);

  return found;
}

function isExcused(reason: unknown): boolean {
  if (reason instanceof ArgumentParseError || reason instanceof EnumValidationError) return isPlaceholder(reason.input);
  return (
    reason instanceof UnsatisfiedPositionalError ||
    (reason instanceof UnsatisfiedFlagError && reason.nextFlagName === undefined)
  );
}

function isPlaceholder(word: string): boolean {
  return /[A-Z…]/.test(word);
}

test.each([
  '`ichor upgrade`',
  '`ichor power on|of w-1`',
  '\\`ichor reset ${shellWord(`${name}`)} --all\\`',
  '`ichor power boot NODE --from floppy`',
  '`ichor rebuild w-1`',
  '`ichor apply --confirm wipe:w-1`',
])('the wrong hint %s is found', async (text) => {
  expect(await objections(mentionsIn(text)[0] ?? '')).toHaveLength(1);
});

test('every command line that the product mentions is accepted', async () => {
  const files = ['src', 'ui', 'test/golden'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => /(?<!\.test)\.(tsx?|md|txt)$/.test(name))
      .map((name) => join(folder, name)),
  );
  const mentions = new Map(
    files.flatMap((file) => mentionsIn(readFileSync(join(ROOT, file), 'utf8')).map((line) => [line, file] as const)),
  );
  const wrong: string[] = [];

  for (const [line, file] of mentions)
    for (const why of await objections(line)) wrong.push(`${file}: ichor ${line}: ${why}`);

  expect(mentions.size).toBeGreaterThan(300);
  expect(wrong).toEqual([]);
});
