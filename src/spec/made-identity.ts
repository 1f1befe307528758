/**
 * Default MACs and UUIDs for the VMs that Ichor creates. They are deterministic, so a recreated VM keeps its leases, reservations and
 * licences.
 */
import { createHash } from 'node:crypto';

/** Uses a locally administered MAC, because Proxmox hosts assign addresses under BC:24:11 at random. */
export function derivedMac(cluster: string, vmid: number, card = 0): string {
  return [
    '02',
    ...(digest(card === 0 ? 'mac' : `mac${card}`, cluster, vmid)
      .slice(0, 10)
      .match(/../g) ?? []),
  ].join(':');
}

/** A version 8 UUID (RFC 9562), whose bits are application-defined. */
export function derivedUuid(cluster: string, vmid: number): string {
  const hex = digest('uuid', cluster, vmid);
  return [hex.slice(0, 8), hex.slice(8, 12), `8${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`, hex.slice(20, 32)].join(
    '-',
  );
}

function digest(what: string, cluster: string, vmid: number): string {
  return createHash('sha256').update(`ichor-${what}/1\n${cluster}\n${vmid}`).digest('hex');
}
