/**
 * What a virtual machine is called by its network and firmware when Ichor makes it and the file names nothing: the same however often it
 * is made anew, so that leases, reservations and licences stay its own.
 */
import { createHash } from 'node:crypto';

/** From a range that belongs to no vendor: under Proxmox' own BC:24:11 every host draws at random. */
export function madeMac(cluster: string, vmid: number, card = 0): string {
  return [
    '02',
    ...(digest(card === 0 ? 'mac' : `mac${card}`, cluster, vmid)
      .slice(0, 10)
      .match(/../g) ?? []),
  ].join(':');
}

/** In the form of version 8 (RFC 9562), whose bits are free to choose. */
export function madeUuid(cluster: string, vmid: number): string {
  const hex = digest('uuid', cluster, vmid);
  return [hex.slice(0, 8), hex.slice(8, 12), `8${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`, hex.slice(20, 32)].join(
    '-',
  );
}

function digest(what: string, cluster: string, vmid: number): string {
  return createHash('sha256').update(`ichor-${what}/1\n${cluster}\n${vmid}`).digest('hex');
}
