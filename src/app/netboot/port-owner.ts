/** Finds the process that holds a local port, using Linux's /proc. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

export interface PortUse {
  /** The listen address. 0.0.0.0 means all interfaces. */
  readonly address: string;
  /** For example `dnsmasq (812)`. Absent if the process belongs to another user. */
  readonly owner?: string;
}

/** Undefined when the port is free. */
export function portUse(protocol: 'udp' | 'tcp', port: number): PortUse | undefined {
  const row = [...rowsOf(protocol), ...rowsOf(`${protocol}6`)].find((one) => one.port === port);
  if (row === undefined) return undefined;
  const owner = ownerOf(row.inode);
  return { address: row.address, owner };
}

export interface OpenPort {
  readonly protocol: 'udp' | 'tcp';
  readonly port: number;
}

/** The port of one of this process's sockets. */
export function portOfDescriptor(descriptor: number): OpenPort | undefined {
  const link = targetOf(`/proc/self/fd/${descriptor}`);
  for (const protocol of ['udp', 'tcp'] as const)
    for (const { inode, port } of [...rowsOf(protocol), ...rowsOf(`${protocol}6`)])
      if (link === `socket:[${inode}]`) return { protocol, port };
  return undefined;
}

interface Row {
  readonly address: string;
  readonly port: number;
  readonly inode: string;
}

/** Columns: number, local address, remote address, state, … and the inode as the tenth. Addresses are little-endian. */
function rowsOf(table: string): readonly Row[] {
  const text = readText(`/proc/net/${table}`);
  return text.split('\n').flatMap((line) => {
    const columns = line.trim().split(/\s+/);
    const match = /^([0-9A-F]+):([0-9A-F]{4})$/.exec(columns[1] ?? '');

    // Skip TCP sockets that are not listening (state 0A).
    if (match === null || (table.startsWith('tcp') && columns[3] !== '0A')) return [];

    const [, address = '', port = ''] = match;
    const bytes = Buffer.from(address.slice(0, 8), 'hex').reverse();
    return [{ address: bytes.join('.'), port: Number.parseInt(port, 16), inode: columns[9] ?? '' }];
  });
}

function ownerOf(inode: string): string | undefined {
  for (const pid of namesIn('/proc')) {
    if (!/^\d+$/.test(pid)) continue;
    for (const file of namesIn(`/proc/${pid}/fd`))
      if (targetOf(`/proc/${pid}/fd/${file}`) === `socket:[${inode}]`)
        return `${readText(`/proc/${pid}/comm`).trim()} (${pid})`;
  }
  return undefined;
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

function targetOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
