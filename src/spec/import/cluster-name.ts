/**
 * Converts a Talos cluster name, which can be any text, to the DNS label that the cluster file needs. Accents are stripped in either Unicode
 * form.
 */
export function clusterNameOf(written: string): string {
  const name = written
    .normalize('NFD')
    .replaceAll(/\p{M}/gu, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]+/g, '-')
    .slice(0, 63)
    .replaceAll(/^-+|-+$/g, '');
  return name === '' ? 'cluster' : name;
}
