/** Parses the interactive commands of `ichor serve config`. */
import { looksLikeUserCode } from '../../netboot/http/requests.ts';

export type ConfigCommand =
  | { readonly kind: 'approve'; readonly code: string; readonly verdict: 'config' | 'maintenance' }
  | { readonly kind: 'arm'; readonly nodes: readonly string[] }
  | { readonly kind: 'unclear' };

export function parseConfigCommand(line: string): ConfigCommand {
  const [word = '', ...rest] = line.trim().split(/\s+/);
  if (word === 'arm' && rest.length > 0) return { kind: 'arm', nodes: rest.flatMap((name) => name.split(',')) };

  const isMaintenance = word === 'maintenance';
  const code = (isMaintenance ? rest : [word, ...rest]).join('');

  return looksLikeUserCode(code)
    ? { kind: 'approve', code, verdict: isMaintenance ? 'maintenance' : 'config' }
    : { kind: 'unclear' };
}
