/** Parses the MAC address formats that machines and files use. */

/** Accepts colons, hyphens or dots, like Go's `net.ParseMAC`. Returns the MAC in lower case with colons, or undefined if it is invalid. */
export function parseMac(text: string): string | undefined {
  if (!/^(?:[0-9a-f]{2}([:-])(?:[0-9a-f]{2}\1){4}[0-9a-f]{2}|(?:[0-9a-f]{4}\.){2}[0-9a-f]{4})$/i.test(text))
    return undefined;
  return (text.toLowerCase().replaceAll(/[:.-]/g, '').match(/../g) ?? []).join(':');
}
