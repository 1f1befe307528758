/** Parses YAML with source positions. Used for bundles, talosconfig, kubeconfig and SOPS files. */
import { isAlias, isMap, isScalar, isSeq, LineCounter, type Document, type Node, type YAMLError } from 'yaml';
import { IchorError, type SourcePosition } from '../base/errors.ts';
import { describeYamlError, explainBrokenYaml, type Mistake } from '../base/yaml-mistakes.ts';
import { readYamlDocument, sizeMistake } from '../base/yaml-text.ts';

export interface YamlSource {
  readonly file: string;
  readonly document: Document.Parsed;
  readonly lines: LineCounter;
}

/** Parses exactly one document. Errors never quote the text, which may contain secrets. */
export function readYaml(text: string, file: string): YamlSource {
  const tooLarge = sizeMistake(text);
  if (tooLarge !== undefined)
    throw new IchorError('invalid-input', `${file} ${tooLarge.message}`, { hint: tooLarge.hint });

  const lines = new LineCounter();
  const document = readYamlDocument(text, { lineCounter: lines, intAsBigInt: false });
  const [first] = document.errors;
  if (first !== undefined) {
    const { line, col } = lines.linePos(first.pos[0]);
    const mistake = mistakeOf(text, first, line);
    if (mistake !== undefined) {
      const where = { file, line: mistake.line, column: mistake.column };
      throw new IchorError('invalid-input', mistake.message, { where, hint: mistake.hint });
    }

    throw new IchorError(
      'invalid-input',
      `${file} cannot be parsed as YAML: ${first.code.toLowerCase().replaceAll('_', ' ')}`,
      {
        where: { file, line, column: col },
        hint:
          first.code === 'MULTIPLE_DOCS'
            ? 'Use a file with a single YAML document.'
            : 'Check the indentation and quotes near that line.',
      },
    );
  }

  return { file, document, lines };
}

/** The parser's own messages may quote the text. Those of the limits are Ichor's, and do not. */
function mistakeOf(text: string, error: YAMLError, line: number): Mistake | undefined {
  if (error.code === 'RESOURCE_EXHAUSTION') return describeYamlError(text, error);

  return error.code === 'MULTIPLE_DOCS' ? undefined : explainBrokenYaml(text, line);
}

/** The source position of a key path, or of its nearest existing parent. */
export function positionOf(source: YamlSource, path: readonly (string | number)[]): SourcePosition {
  for (let length = path.length; length > 0; length -= 1) {
    const parent = source.document.getIn(path.slice(0, length - 1), true);
    const found = isMap(parent) ? parent.items.find((pair) => keyText(pair.key) === path[length - 1]) : undefined;
    if (found !== undefined) return positionOfNode(source, found.key);
  }
  return { file: source.file, line: 1, column: 1 };
}

function positionOfNode(source: YamlSource, node: unknown): SourcePosition {
  const offset = isMap(node) || isSeq(node) || isScalar(node) || isAlias(node) ? (rangeOf(node)?.[0] ?? 0) : 0;
  const { line, col } = source.lines.linePos(offset);
  return { file: source.file, line, column: col };
}

/** Returns a map key as a string: `1:` has the key `1`. */
function keyText(key: unknown): string {
  return isScalar(key) ? String(key.value) : String(key);
}

function rangeOf(node: Node): readonly [number, number, number] | undefined {
  return node.range ?? undefined;
}
