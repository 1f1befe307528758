/** Runs a command's `--help`, and divides the text into its parts. */
import { run } from '@stricli/core';
import { applicationFor } from '../../src/cli/application.ts';
import { silentContext } from '../../test/support/cli-in-process.ts';

type Lines = readonly string[];

export interface Parameter {
  readonly name: string;
  readonly meaning: string;
}

export interface Help {
  readonly usage: Lines;
  /** A table or list is a paragraph of its own. */
  readonly paragraphs: readonly Lines[];
  /** Arguments, then flags, without `--help`. */
  readonly parameters: readonly Parameter[];
  readonly examples: Lines;
}

export async function helpOf(name: string): Promise<Help> {
  const { context, written } = silentContext('/');
  const words = [...name.split(' '), '--help'];
  await run(await applicationFor(words), words, context);

  const sections = written.stdout.split(/^(?=(?:USAGE|ALIASES|FLAGS|ARGUMENTS|EXAMPLES)$)/m);
  const section = (title: string): string =>
    sections
      .find((text) => text.startsWith(`${title}\n`))
      ?.slice(title.length + 1)
      .trimEnd() ?? '';
  const [usage = '', ...description] = section('USAGE').split('\n\n');

  return {
    usage: [...outdented(usage), ...outdented(section('ALIASES'))].filter((line) => line !== `ichor ${name} -h`),
    paragraphs: description.flatMap(splitAtIndents),
    parameters: [...parametersIn(section('ARGUMENTS')), ...parametersIn(section('FLAGS'))].filter(
      (parameter) => !['-h, --help', '--'].includes(parameter.name),
    ),
    examples: outdented(section('EXAMPLES')),
  };
}

function outdented(text: string): Lines {
  return text === '' ? [] : text.split('\n').map((line) => line.slice(2).trimEnd());
}

function splitAtIndents(paragraph: string): readonly Lines[] {
  return (paragraph.match(/(?:^ .*\n?)+|(?:^\S.*\n?)+/gm) ?? []).map((part) => part.trimEnd().split('\n'));
}

/** The line before an argument, a flag with a letter, an optional flag or a required one. */
const BEFORE_NAME = /\n(?= {2}\S| {5}\[| {6}--[\w.-]*(?: {2}|\n))/;

/** A meaning stands beside its name, or below it, and may wrap. */
function parametersIn(text: string): readonly Parameter[] {
  return text
    .split(BEFORE_NAME)
    .filter((entry) => entry !== '')
    .map((entry) => {
      const [, name = '', meaning = ''] = /^ +((?:-\w +)?\S.*?)\s{2,}(.*)$/s.exec(entry) ?? [];

      return { name: name.replaceAll(/[[\]]/g, '').replace(/ +--/, ', --'), meaning: meaning.replaceAll(/\s+/g, ' ') };
    });
}
