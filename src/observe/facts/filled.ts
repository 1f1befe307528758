/** `{key: text}`, or nothing for the empty text that Talos' resources have where there is nothing to say. */
export function filled<K extends string>(key: K, value: string | undefined): { readonly [P in K]?: string } {
  const result: { [P in K]?: string } = {};
  if (value !== undefined && value !== '') result[key] = value;
  return result;
}
