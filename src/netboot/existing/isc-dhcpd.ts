/** Configuration for ISC's DHCP server: a file to be included by an existing dhcpd.conf. Only the named machines get boot information. */
import { MADE_BY } from '../ipxe/script.ts';
import { firmwareFor, httpFirmwareFor, typeBytes, withoutMac, type DhcpRequest } from './request.ts';

export function iscDhcpd(request: DhcpRequest): string {
  const { targets, script, tftp } = request;
  return lines([
    `# For ISC dhcpd: include "THIS-FILE"; in dhcpd.conf, at its top level; ${MADE_BY}.`,
    ...withoutMac(request).map((line) => `# ${line}`),
    'option client-arch code 93 = unsigned integer 16;',
    'option space ipxe;',
    'option ipxe-options code 175 = encapsulate ipxe;',
    'option ipxe.no-pxedhcp code 176 = unsigned integer 8;',
    '',
    'group {',
    `  next-server ${tftp};`,
    '  if exists user-class and option user-class = "iPXE" {',
    '    # Stop iPXE from waiting for a proxyDHCP offer.',
    '    option ipxe.no-pxedhcp 1;',
    `    filename "${script}";`,
    ...httpBranches(request),
    ...firmwareFor(request).flatMap(({ types, file, title }) => [
      `  } elsif ${types.map((type) => `option client-arch = ${typeBytes(type)}`).join(' or ')} {`,
      `    # ${title}`,
      `    filename "${file}";`,
    ]),
    '  }',
    ...targets.flatMap(({ node, macs, reserved }) =>
      macs.map((mac, index) => {
        const name = index === 0 ? node : `${node}-${index + 1}`;
        const address = index === 0 && reserved !== undefined ? ` fixed-address ${reserved};` : '';
        return `  host ${name} { hardware ethernet ${mac};${address} option host-name "${node}"; }`;
      }),
    ),
    '}',
  ]);
}

function httpBranches(request: DhcpRequest): readonly string[] {
  return httpFirmwareFor(request).flatMap(({ types, file }) => [
    `  } elsif ${types.map((type) => `option client-arch = ${typeBytes(type)}`).join(' or ')} {`,
    '    # UEFI HTTP boot',
    '    option vendor-class-identifier "HTTPClient";',
    `    filename "${request.server}/ipxe/${file}";`,
  ]);
}

function lines(text: readonly string[]): string {
  return `${text.join('\n')}\n`;
}
