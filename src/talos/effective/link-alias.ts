/** Relates the name of a link to the `LinkAliasConfig` that gives it. */

/** The alias that can give a link this name. A fixed alias comes first; `net%d` names its links `net0`, `net1` and so on. */
export function aliasFor(link: string, aliases: readonly string[]): string | undefined {
  if (aliases.includes(link)) return link;
  return aliases.find((alias) => {
    const prefix = alias.replace(/%d$/, '');
    return prefix !== alias && link.startsWith(prefix) && /^\d+$/.test(link.slice(prefix.length));
  });
}
