/** Converts machine names from other tools to unique hostnames that are valid in a cluster file. */

/** Sanitises a name: `CP_1.lan` becomes `cp-1.lan`. Returns `otherwise` if nothing remains. */
export function nodeNameOf(written: string, otherwise: string): string {
  const name = written
    .toLowerCase()
    .replaceAll(/[^a-z0-9.-]+/g, '-')
    .split('.')
    .map((label) => label.slice(0, 63).replaceAll(/^-+|-+$/g, ''))
    .filter((label) => label !== '')
    .join('.');
  return name === '' ? otherwise : name;
}

export function freeNodeName(wanted: string, isTaken: (name: string) => boolean): string {
  if (!isTaken(wanted)) return wanted;
  const [label = '', ...domain] = wanted.split('.');
  for (let count = 2; ; count += 1) {
    const name = [`${label}-${count}`, ...domain].join('.');
    if (!isTaken(name)) return name;
  }
}
