/** The subset of TOML that containerd's config needs: nested tables of strings, numbers, booleans and string lists. */
import { isRecord } from '../base/record.ts';
import { IchorError } from '../base/errors.ts';

export type Tables = Readonly<Record<string, unknown>>;

/** Merges tables recursively. Two different values for one key are a conflict. */
export function mergeTables(left: Tables, right: Tables, onConflict: (path: string) => void, path = ''): Tables {
  const merged: Record<string, unknown> = { ...left };
  for (const [key, value] of Object.entries(right)) {
    const there = merged[key];
    const here = path === '' ? key : `${path}.${key}`;
    if (isRecord(there) && isRecord(value)) merged[key] = mergeTables(there, value, onConflict, here);
    else if (there !== undefined && JSON.stringify(there) !== JSON.stringify(value)) onConflict(here);
    else merged[key] = value;
  }

  return merged;
}

/** Writes the tables in order. A table gets a header only if it has values of its own. */
export function renderToml(tables: Tables): string {
  return blocks(tables, []).join('\n');
}

function blocks(table: Tables, path: readonly string[]): readonly string[] {
  const entries = Object.entries(table);
  const values = entries.filter(([, value]) => !isRecord(value));
  const lines = values.map(([key, value]) => `${keyText(key)} = ${valueText(value)}\n`);
  const header = path.length === 0 ? '' : `[${path.map(keyText).join('.')}]\n`;
  const own = lines.length === 0 ? [] : [`${header}${lines.join('')}`];
  return [...own, ...entries.flatMap(([key, value]) => (isRecord(value) ? blocks(value, [...path, key]) : []))];
}

function valueText(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'boolean' || (typeof value === 'number' && Number.isFinite(value))) return String(value);
  if (Array.isArray(value)) return `[${value.map(valueText).join(', ')}]`;
  throw new IchorError('internal', `TOML cannot represent ${typeof value}`);
}

function keyText(key: string): string {
  return /^[A-Za-z0-9_-]+$/.test(key) ? key : JSON.stringify(key);
}
