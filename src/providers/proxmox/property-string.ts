/**
 * Proxmox' property strings, `virtio=02:…,bridge=vmbr0,firewall=1`: the first value may have no key. The server writes them back in its own
 * order and spelling, so they are compared by their values.
 */

export interface Properties {
  /** The first value, when it has no key: a volume, `q35`, `1`. */
  readonly first?: string;
  readonly keys: Readonly<Record<string, string>>;
}

export function parseProperties(text: string): Properties {
  const keys: Record<string, string> = {};
  let first: string | undefined;

  for (const word of text.split(',')) {
    const equals = word.indexOf('=');
    if (equals > 0) keys[word.slice(0, equals)] = word.slice(equals + 1);
    else first ??= word;
  }

  return { keys, first };
}

export function renderProperties(first: string, keys: Readonly<Record<string, string | number | undefined>>): string {
  const rest = Object.entries(keys).flatMap(([key, value]) => (value === undefined ? [] : [`${key}=${value}`]));
  return [first, ...rest].join(',');
}

/** Changes some keys and keeps the rest, since Proxmox replaces the whole value. Undefined removes a key. */
export function withProperties(text: string, changes: Readonly<Record<string, string | number | undefined>>): string {
  const { first, keys } = parseProperties(text);
  const changed = renderProperties(first ?? '', { ...keys, ...changes });
  return first === undefined ? changed.slice(1) : changed;
}

export function isOn(word: string | number | undefined): boolean {
  return /^(1|on|yes|true)$/i.test(String(word ?? ''));
}

/** Lower-case addresses of all network cards: `net0: "virtio=BC:24:11:…,bridge=vmbr0"`. */
export function macsOf(config: Readonly<Record<string, string | number>>): readonly string[] {
  return Object.entries(config).flatMap(([key, value]) => {
    if (!/^net\d+$/.test(key)) return [];
    const found = Object.values(parseProperties(String(value)).keys).find((word) =>
      /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/i.test(word),
    );
    return found === undefined ? [] : [found.toLowerCase()];
  });
}
