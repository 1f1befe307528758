/**
 * Formats a string as talosctl's YAML writer does: plain if it round-trips, otherwise quoted. Strings that are ambiguous in YAML 1.1 are
 * quoted as by talosctl before 1.14.
 */
import { dialectOf } from '../talos/yaml/dialect.ts';
import { emit } from '../talos/yaml/emit.ts';

export function goScalar(text: string): string {
  return emit({ kind: 'str', text }, dialectOf('1.13')).trimEnd();
}
