/** Formats a machine config finding as a line, with its file position. */
import { pathText, type ConfigFinding } from '../../../talos/documents/finding.ts';
import type { Colours } from '../../terminal/colours.ts';

export function renderConfigFinding(finding: ConfigFinding, file: string, colours: Colours): string {
  const { severity, document, path, message, hint, position } = finding;
  const place = position === undefined ? file : `${file}:${position.line}:${position.column}`;
  const word = { error: colours.red, warning: colours.yellow, notice: colours.cyan }[severity](severity);
  const owner =
    document === undefined ? '' : document.name === '' ? document.kind : `${document.kind}/${document.name}`;
  const subject = [owner, pathText(path)].filter((part) => part !== '').join(' ');

  return `${place}: ${word}: ${subject === '' ? '' : `${subject}: `}${message}${hint === undefined ? '' : `\n  ${colours.bold('hint')}: ${hint}`}`;
}
