/**
 * Configuration for dnsmasq: as a proxyDHCP server beside the router's own, or as the DHCP server itself. A proxy's
 * boot line needs the server's address, or iPXE ignores it.
 */
import { networkOf, parseCidr } from '../../spec/ip.ts';
import { MADE_BY } from '../ipxe/script.ts';
import { firmwareFor, httpFirmwareFor, withoutMac, type DhcpRequest } from './request.ts';

/** A separate dnsmasq that only sends the boot information; the router continues to give out addresses. */
export function dnsmasqProxy(request: DhcpRequest): string {
  const { script, tftp, subnet } = request;
  return lines([
    `# dnsmasq as proxyDHCP: the router is unchanged, and still assigns the addresses; ${MADE_BY}.`,
    '# Run it on the boot server: dnsmasq --no-daemon --conf-file=THIS-FILE',
    'port=0',
    'log-dhcp',
    `dhcp-range=${networkAddress(subnet) ?? tftp},proxy`,
    'enable-tftp',
    'tftp-root=/var/lib/tftpboot',
    ...machines(request, false),
    '# Ignore all other machines.',
    'dhcp-ignore=tag:!talos',
    ...ipxeTags(),
    '# Without the address at the end the offer names no server, and iPXE ignores it.',
    `dhcp-boot=tag:ipxe,${script},,${tftp}`,
    ...firmwareFor(request).flatMap(({ title, dnsmasq, file }) => [
      `# ${title}`,
      ...dnsmasq.map((word) => `pxe-service=tag:!ipxe,${word},"Talos",${file},${tftp}`),
    ]),
    ...(httpFirmwareFor(request).length === 0
      ? []
      : ['# In proxy mode dnsmasq answers only PXE clients, not UEFI HTTP boot. Use dnsmasq-dhcp.conf, or PXE.']),
  ]);
}

/** Lines for a dnsmasq that gives out addresses already. */
export function dnsmasqServer(request: DhcpRequest): string {
  const { script, server, tftp } = request;
  return lines([
    `# For a dnsmasq that is the DHCP server: include this file with conf-file=, or put it in /etc/dnsmasq.d; ${MADE_BY}.`,
    ...machines(request, true),
    ...ipxeTags(),
    '# Stop iPXE from waiting for a proxyDHCP offer (option 175, no-pxedhcp).',
    'dhcp-option=tag:ipxe,encap:175,176,1b',
    `dhcp-boot=tag:talos,tag:ipxe,${script}`,
    ...firmwareFor(request).flatMap(({ name, title, types, file }) => [
      `# ${title}`,
      ...types.map((type) => `dhcp-match=set:${name},option:client-arch,${type}`),
      `dhcp-boot=tag:talos,tag:!ipxe,tag:${name},${file},,${tftp}`,
    ]),
    ...httpFirmwareFor(request).flatMap(({ name, types, file }) => [
      '# UEFI HTTP boot',
      ...types.map((type) => `dhcp-match=set:${name},option:client-arch,${type}`),
      `dhcp-option-force=tag:talos,tag:${name},60,HTTPClient`,
      `dhcp-boot=tag:talos,tag:!ipxe,tag:${name},${server}/ipxe/${file}`,
    ]),
  ]);
}

function machines({ targets }: DhcpRequest, withAddresses: boolean): readonly string[] {
  const missing = withoutMac({ targets }).map((line) => `# ${line}`);
  const hosts = targets.flatMap(({ node, macs, reserved }) =>
    macs.map((mac, index) => {
      const address = withAddresses && index === 0 && reserved !== undefined ? `,${reserved}` : '';
      return `dhcp-host=${mac},set:talos${address},${node}`;
    }),
  );

  return [...missing, ...hosts];
}

function ipxeTags(): readonly string[] {
  return [
    '# iPXE identifies itself by user class, or by its own option 175.',
    'dhcp-userclass=set:ipxe,iPXE',
    'dhcp-match=set:ipxe,175',
  ];
}

function networkAddress(subnet: string | undefined): string | undefined {
  const cidr = parseCidr(subnet ?? '');
  return cidr === undefined ? undefined : networkOf(cidr).split('/')[0];
}

function lines(text: readonly string[]): string {
  return `${text.join('\n')}\n`;
}
