/** Expands variables in the `talos.config` URL. Talos does so only in query values (siderolabs/talos platform/metal/url). */

/** The values of `uuid`, `serial`, `mac`, `hostname` and `code`. A variable is absent if the machine has no value for it. */
export type UrlVariables = Readonly<Record<string, string | undefined>>;

export function populateUrl(address: string, variables: UrlVariables): string {
  const url = new URL(address);
  const given = [...url.searchParams];
  const isAsked = given.some(([name, value]) => isEmptyUuid(name, value) || /\$\{\w+\}/.test(value));
  if (!isAsked) return address;

  const filled = given.map(([name, value]): [string, string] => [
    name,
    isEmptyUuid(name, value)
      ? (variables['uuid'] ?? '')
      : value.replaceAll(/\$\{(\w+)\}/g, (whole, key: string) => variables[key.toLowerCase()] ?? whole),
  ]);

  // Go sorts query parameters by key.
  const query = new URLSearchParams(filled.toSorted(([one], [other]) => (one < other ? -1 : one > other ? 1 : 0)));
  url.search = query.toString();
  return url.href;
}

/** The legacy way to request the UUID is an empty `?uuid=`. */
function isEmptyUuid(name: string, value: string): boolean {
  return name === 'uuid' && value.trim() === '';
}
