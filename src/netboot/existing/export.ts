/** Generates the files that an existing boot server and DHCP server need, except images, as a map from path to content. Pure. */
import type { BootTarget } from '../boot-target.ts';
import { autoexecScript, leadScript, machineScript, scriptNames } from '../ipxe/script.ts';
import { dnsmasqProxy, dnsmasqServer } from './dnsmasq.ts';
import { iscDhcpd } from './isc-dhcpd.ts';
import { keaDhcp4 } from './kea.ts';
import { matchboxFiles } from './matchbox.ts';
import { netbootReadme } from './readme.ts';
import { firstScript, type DhcpRequest, type NetbootRequest } from './request.ts';

export function netbootFiles(request: NetbootRequest): ReadonlyMap<string, string> {
  const { targets, server, kind } = request;
  const script = firstScript(request);

  return new Map([
    ...(kind === 'matchbox' ? matchboxFiles(targets, server) : scripts(targets, server)),
    ['tftp/autoexec.ipxe', autoexecScript(script)],
    ...stickFiles(autoexecScript(script)),
    ...dhcpFiles({ ...request, script }),
    ['README.md', netbootReadme(request)],
  ]);
}

/** Files for a USB stick, for networks whose DHCP cannot be changed. Stock iPXE runs the script next to its binary. */
function stickFiles(script: string): readonly (readonly [string, string])[] {
  return [
    ['stick/autoexec.ipxe', script],
    ['stick/EFI/BOOT/autoexec.ipxe', script],
    ['stick/syslinux.cfg', 'DEFAULT ipxe\nLABEL ipxe\n  KERNEL ipxe.lkrn\n  INITRD autoexec.ipxe\n'],
  ];
}

function scripts(targets: readonly BootTarget[], server: string): readonly (readonly [string, string])[] {
  return [
    ['ipxe/boot.ipxe', leadScript(server)],
    ...targets.flatMap((target) =>
      scriptNames(target).map((name) => [`ipxe/${name}`, machineScript(target, server)] as const),
    ),
  ];
}

function dhcpFiles(request: DhcpRequest): readonly (readonly [string, string])[] {
  return [
    ['dhcp/dnsmasq-proxy.conf', dnsmasqProxy(request)],
    ['dhcp/dnsmasq-dhcp.conf', dnsmasqServer(request)],
    ['dhcp/isc-dhcpd.conf', iscDhcpd(request)],
    ['dhcp/kea-dhcp4.conf', keaDhcp4(request)],
  ];
}
