/** Configuration for Kea: a complete `Dhcp4` object from which users copy the classes, option definitions and reservations. */
import { networkOf, parseCidr } from '../../spec/ip.ts';
import { MADE_BY } from '../ipxe/script.ts';
import { firmwareFor, httpFirmwareFor, withoutMac, type DhcpRequest } from './request.ts';

/** Renders the Kea config as JSON with leading `//` comments, which Kea accepts, including in its `-t` config test. */
export function keaDhcp4(request: DhcpRequest): string {
  const comment = `// For Kea: copy client-classes, option-def and the reservations into your kea-dhcp4.conf; ${MADE_BY}.`;
  const comments = [comment, ...withoutMac(request).map((line) => `// ${line}`)];
  return `${comments.join('\n')}\n${JSON.stringify({ Dhcp4: dhcp4(request) }, undefined, 2)}\n`;
}

function dhcp4(request: DhcpRequest): unknown {
  const cidr = parseCidr(request.subnet ?? '');
  return {
    'option-def': [
      { name: 'ipxe', code: 175, type: 'empty', space: 'dhcp4', encapsulate: 'ipxe-space' },
      { name: 'no-pxedhcp', code: 176, type: 'uint8', space: 'ipxe-space' },
    ],
    'client-classes': classesOf(request),
    ...(cidr === undefined
      ? { reservations: reservationsOf(request) }
      : { subnet4: [{ id: 1, subnet: networkOf(cidr), reservations: reservationsOf(request) }] }),
  };
}

/** Builds the client classes. Each tests Kea's KNOWN class, which is set after the reservation lookup, so other machines are unaffected. */
function classesOf(request: DhcpRequest): readonly unknown[] {
  const { script, server, tftp } = request;
  const isIpxe = "substring(option[77].hex,0,4) == 'iPXE' or option[175].exists";

  return [
    {
      name: 'talos-ipxe',
      test: `member('KNOWN') and (${isIpxe})`,
      'boot-file-name': script,
      'option-data': [{ name: 'ipxe' }, { name: 'no-pxedhcp', space: 'ipxe-space', data: '1' }],
    },
    ...httpFirmwareFor(request).map(({ name, types, file }) => ({
      name: `talos-${name}`,
      test: `member('KNOWN') and not member('talos-ipxe') and (${anyType(types)})`,
      'boot-file-name': `${server}/ipxe/${file}`,
      'option-data': [{ name: 'vendor-class-identifier', data: 'HTTPClient' }],
    })),
    ...firmwareFor(request).map(({ name, types, file }) => ({
      name: `talos-${name}`,
      test: `member('KNOWN') and not member('talos-ipxe') and (${anyType(types)})`,
      'boot-file-name': file,
      'next-server': tftp,
    })),
  ];
}

function anyType(types: readonly number[]): string {
  return types.map((type) => `option[93].hex == 0x${type.toString(16).padStart(4, '0')}`).join(' or ');
}

function reservationsOf({ targets }: DhcpRequest): readonly unknown[] {
  return targets.flatMap(({ node, macs, reserved }) =>
    macs.map((mac, index) => ({
      'hw-address': mac,
      hostname: node,
      ...(index === 0 && reserved !== undefined && { 'ip-address': reserved }),
    })),
  );
}
