/** Converts disk selector fields to CEL, as Talos does. In patterns only `*` is special, and it also matches slashes. */
export function diskFieldExpression(field: string, pattern: string): string {
  const text = JSON.stringify(pattern);
  return pattern.includes('*') ? `glob(${text}, disk.${field})` : `disk.${field} == ${text}`;
}

/** Converts `>= 100GB` exactly to `disk.size >= 100u * GB`, using Talos' constants. Undefined if the text is not a size comparison. */
export function diskSizeExpression(text: string): string | undefined {
  const match = /^\s*(==|>=|<=|>|<)?\s*(\d+)\s*([KMGTP]i?B|B)?\s*$/.exec(text);
  if (match === null) return undefined;
  const [, operator = '==', number = '0', unit = 'B'] = match;
  return `disk.size ${operator} ${number}u${unit === 'B' ? '' : ` * ${unit === 'KB' ? 'kB' : unit}`}`;
}
