/** Describes the folder that `ichor export netboot` writes, and how to use it. */
import { firmwareOrder } from '../../catalog/boot.ts';
import { imagesOf, hasConfigUrl } from '../boot-target.ts';
import { firmwareFor, firstScript, type NetbootRequest } from './request.ts';

export function netbootReadme(request: NetbootRequest): string {
  const { cluster, targets, server, tftp, kind, isFromFactory } = request;
  const rows = targets.map(
    ({ node, macs, uuid, serial, image }) =>
      `| ${node} | ${macs.join(', ') || uuid || serial || ''} | ${image.title} |`,
  );
  const serve =
    kind === 'matchbox'
      ? `Serve this directory with matchbox: \`matchbox -address 0.0.0.0:PORT -data-path . -assets-path ./assets\`, so it answers at ${server}.`
      : `Serve this directory as the document root of any HTTP server, so it answers at ${server}.`;
  const firmware = firmwareFor({ ...request, script: firstScript(request) });

  return `# Network boot of ${cluster}

Made by \`ichor export netboot\`; regenerate it when the cluster file changes. Nothing here is secret, and nothing secret belongs here: a
machine starts Talos in memory and ${
    targets.some(({ image }) => hasConfigUrl(image))
      ? 'asks `ichor serve config` for its config, so that server must be running'
      : 'waits in maintenance, and `ichor apply` sends its config over the encrypted Talos API'
  }. Never put a
machine config beside these files: anybody who asks would get the cluster's keys.

| node | identified by | boots |
|---|---|---|
${rows.join('\n')}

1. ${serve}
2. Image paths include the version, so that an older one can be served again:
${imagesOf(targets)
  .map(({ files }) => `   - ${files.kind === 'uki' ? files.uki : `${files.kernel}, ${files.initramfs}`}`)
  .join('\n')}
   The images are included only with \`--download\`. The kernel arguments are ${isFromFactory ? 'the factory’s own for this version' : 'computed locally; `--download` fetches them from the factory'}.
3. Put iPXE on the TFTP server at ${tftp}: ${firmware.map(({ file }) => `\`${file}\``).join(', ')} (Debian's package \`ipxe\` has the first two under
   /usr/lib/ipxe; https://ipxe.org has all) and \`tftp/autoexec.ipxe\` beside them, which iPXE 2 runs automatically.
4. Tell machines where to boot from, in one of these ways:
   - \`dhcp/dnsmasq-proxy.conf\`: a dnsmasq beside the router, which stays as it is.
   - \`dhcp/dnsmasq-dhcp.conf\`, \`dhcp/isc-dhcpd.conf\`, \`dhcp/kea-dhcp4.conf\`: for your existing DHCP server. Only the listed machines get boot options.
   - A router with nothing but "next-server" and "file name": ${tftp} and \`${firmware[0]?.file ?? 'undionly.kpxe'}\`; it can serve one kind of firmware.
   iPXE asks DHCP a second time and must then be given ${firstScript(request)}, or it loads itself for ever.
5. Firmware: ${firmwareOrder({ primary: 'pxe' }).join(' first, then ')}; the card with the MAC above, PXE over IPv4. With the network first a
   machine always runs the system that is served here, and never the installed one.
6. If you cannot change DHCP, boot from a USB drive instead. Copy the contents of \`stick/\` to a FAT32 drive, and add iPXE from
   https://ipxe.org: for UEFI \`ipxe.efi\` of iPXE 2 as \`EFI/BOOT/BOOTX64.EFI\`, or the one for ARM64 as \`EFI/BOOT/BOOTAA64.EFI\`; for BIOS \`ipxe.lkrn\`,
   and install syslinux on the drive. Do not use \`snponly.efi\`: it finds only the NIC that loaded it.
7. Open UDP 67, 69 and 4011 and the port of ${server} to the machines, and to nobody else.
`;
}
