/** Parses YAML into one tree per document. Accepts and rejects the same input as the YAML library of the given Talos minor. */
import { explainBrokenYaml } from '../../base/yaml-mistakes.ts';
import { NEWEST, type TalosMinor } from '../../catalog/versions.ts';
import { composeDocuments, composeFirst } from './compose.ts';
import { Malformed, malformed } from './malformed.ts';
import type { YamlNode } from './node.ts';
import { scanRulesOf } from './scan-rules.ts';
import { createScanner } from './scanner.ts';
import type { TokenSource } from './scanner.ts';

/** Every document of the text, empty ones as a null scalar. A text without any document gives an empty list. */
export function parseDocuments(text: string, minor: TalosMinor): readonly YamlNode[] {
  return withExplainedErrors(text, () => composeDocuments(tokensOf(text, minor), minor));
}

/** Parses a text that any Talos may have accepted. The YAML library of 1.15 refuses a few texts that the one before it reads. */
export function parseOfAnyTalos(text: string): readonly YamlNode[] {
  try {
    return parseDocuments(text, NEWEST.minor);
  } catch {
    return parseDocuments(text, '1.14');
  }
}

/** The first document alone, as Go's `yaml.Unmarshal` reads it: the rest of the text is not checked. */
export function parseFirstDocument(text: string, minor: TalosMinor): YamlNode | undefined {
  return withExplainedErrors(text, () => composeFirst(tokensOf(text, minor), minor));
}

/** Replaces a scanner error with an explanation of the user's likely mistake, if one is known. */
function withExplainedErrors<Result>(text: string, read: () => Result): Result {
  try {
    return read();
  } catch (reason) {
    if (!(reason instanceof Malformed)) throw reason;
    const mistake = explainBrokenYaml(text, reason.line);
    throw mistake === undefined ? reason : new Malformed(mistake.message, mistake.line, mistake.hint);
  }
}

function tokensOf(text: string, minor: TalosMinor): TokenSource {
  const source = text.startsWith('\uFEFF') ? text.slice(1) : text;
  const rules = scanRulesOf(minor);
  rejectControlCharacters(source, rules.allowsControlCharacters);
  return createScanner(source, rules);
}

const CONTROL = /[^\t\n\r\x20-\x7E\u0085\u00A0-\uFFFD]/;
const CONTROL_BELOW_DELETE = /[^\t\n\r\x20-\uFFFD]/;

function rejectControlCharacters(text: string, takesControls: boolean): void {
  const found = (takesControls ? CONTROL_BELOW_DELETE : CONTROL).exec(text);
  if (found === null) return;
  throw malformed('it holds a control character', text.slice(0, found.index).split('\n').length);
}
