/**
 * Substitutes a boot file that the client can run, for routers that give BIOS, UEFI and iPXE clients the same file name. It uses only the TFTP
 * request, because DHCP from another VLAN may never arrive here. Pure.
 */

/** A request with this path prefix always gets the binary, never the iPXE script. It is meant for iPXE ROMs that cannot run the script. */
export const BINARY_FOLDER = 'chain/';

export type BootFile = { readonly kind: 'script' } | { readonly kind: 'file'; readonly path: string };

/** `options` are the read request's options, in wire order. */
export function bootFileFor(path: string, options: ReadonlyMap<string, string>): BootFile {
  if (path.startsWith(BINARY_FOLDER)) return { kind: 'file', path: path.slice(BINARY_FOLDER.length) };
  if (path.startsWith('assets/')) return { kind: 'file', path };

  // Recognise iPXE by its TFTP options, which are the same in its 2019 and 2026 builds (net/udp/tftp.c). UEFI firmware (EDK2) sends `tsize`
  // first, and asks for larger blocks.
  if ([...options].join(' ') === 'blksize,1432 tsize,0') return { kind: 'script' };

  // Serve the UEFI binary if the client requests `windowsize` (RFC 7440, 2015), which we assume no BIOS ROM does. EDK2 requests it, and runs a
  // file regardless of its name.
  return { kind: 'file', path: path.endsWith('.kpxe') && options.has('windowsize') ? 'snponly.efi' : path };
}
