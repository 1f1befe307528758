/** Converts disk selector fields to CEL, as Talos does. In patterns only `*` is special, and it also matches slashes. */
export function diskFieldExpression(field: string, pattern: string): string {
  const text = JSON.stringify(pattern);
  return pattern.includes('*') ? `glob(${text}, disk.${field})` : `disk.${field} == ${text}`;
}

/** `>= 100GB` → `disk.size >= 100u * GB`, exact in Talos' own constants. Undefined for anything else than such a comparison. */
export function diskSizeExpression(text: string): string | undefined {
  const match = /^\s*(==|>=|<=|>|<)?\s*(\d+)\s*([KMGTP]i?B|B)?\s*$/.exec(text);
  if (match === null) return undefined;
  const [, operator = '==', number = '0', unit = 'B'] = match;
  return `disk.size ${operator} ${number}u${unit === 'B' ? '' : ` * ${unit === 'KB' ? 'kB' : unit}`}`;
}
