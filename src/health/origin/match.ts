/** Decides whether a setting is one that a rule means, and whether a fault's evidence quotes it. */
import { type ConfigDifference, isWithinPath } from '../../observe/machine-config/diff.ts';

export type Place = Pick<ConfigDifference, 'document' | 'path'>;

/** As `ichor explain` takes it: `machine.sysctls.net.ipv4.ip_forward`, `KubeletConfig.clusterDNS[0]`. */
export function settingName({ document, path }: Place): string {
  return [document === 'v1alpha1' ? '' : document, path].filter((part) => part !== '').join('.');
}

export function placeOf(pattern: string): Place {
  const [, document = 'v1alpha1', path = pattern] = /^([A-Z][^.]*)\.?(.*)$/.exec(pattern) ?? [];
  return { document, path };
}

/** True if the setting lies below the pattern, or is a whole list or document that may contain it. List positions do not count. */
export function overlaps({ document, path }: Place, pattern: Place): boolean {
  if (document !== pattern.document && !document.startsWith(`${pattern.document}/`)) return false;
  const [own = '', other = ''] = [path, pattern.path].map((one) => one.replaceAll(/\[\d+\]/g, ''));
  return isWithinPath(own, other) || isWithinPath(other, own);
}

/** True if the text has the setting's last key as a flag, or as a word that is no plain English. */
export function quotesKey(text: string, { path }: Place): boolean {
  const key = /([\w/-]+)(\[\d+\])*$/.exec(path)?.[1] ?? '';
  const flags = [`-${key}`, `--${key}`];
  return key !== '' && [...(/[A-Z_/-]/.test(key) ? [key] : []), ...flags].some((word) => hasWord(text, word));
}

/** Shorter words appear in any text by chance. */
const MIN_WORD_LENGTH = 4;

/** The part of a value that the text quotes. The value may be a short list or map, as a difference shows it. */
export function quotedPart(text: string, value: string): string | undefined {
  return value
    .split(/[\s,="{}[\]]+/)
    .filter((word) => word.length >= MIN_WORD_LENGTH && !/:$|^(true|false|null)$/.test(word))
    .find((word) => hasWord(text, word));
}

function hasWord(text: string, word: string): boolean {
  const escaped = word.replaceAll(/[^\w]/g, (character) => `\\${character}`);
  return text.includes(word) && new RegExp(`(?<![\\w-])${escaped}(?![\\w-]|\\.\\w)`).test(text);
}
