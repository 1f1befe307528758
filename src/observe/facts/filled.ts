/** Returns `{key: value}`, or `{}` for an empty string, which Talos' resources use for unset fields. */
export function nonEmptyField<K extends string>(key: K, value: string | undefined): { readonly [P in K]?: string } {
  const result: { [P in K]?: string } = {};
  if (value !== undefined && value !== '') result[key] = value;
  return result;
}
