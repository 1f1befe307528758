/** Talos' default time server, and what a node needs to reach one. */

export const DEFAULT_TIME_SERVER = 'time.cloudflare.com';

export function timeHint(usesNts: boolean): string {
  return usesNts
    ? `NTS needs TCP port 4460 and UDP port 123, and fails if a router intercepts NTP. Open those ports, or set \`network.timeservers\`, which uses plain NTP: your router, or ${DEFAULT_TIME_SERVER}.`
    : 'The node must reach a time server on UDP port 123. Open that port, or set `network.timeservers` to a server that it can reach.';
}
