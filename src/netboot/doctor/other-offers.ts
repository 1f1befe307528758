/** Checks the boot file that another DHCP server offers. iPXE and EDK2 prefer our offer, but other firmware may not. Pure. */
import type { FoundDhcpServer } from '../dhcp/probe.ts';
import { FIRMWARE } from '../firmware.ts';
import { servedPath } from '../served-path.ts';

export interface OfferProblem {
  readonly message: string;
  readonly hint: string;
  readonly symptom: string;
}

const HINT =
  'Remove the boot file and the boot server from the settings of that DHCP server (filename, next-server, options 60, 66 and 67). Ichor needs none of them.';

/** Returns undefined if the offer has no boot file, or if it correctly sends every machine to our server (`address` and `http`). */
export function problemOfOffer(offer: FoundDhcpServer, address: string, http: string): OfferProblem | undefined {
  const { bootFile, biosFile } = offer;
  const from = offer.nextServer ?? offer.address;

  for (const file of new Set([bootFile, biosFile])) {
    if (file === undefined || file.startsWith(`${http}/`)) continue;

    const isUrl = file.includes('://');
    if (isUrl || from !== address)
      return {
        message: `${offer.address} tells machines to boot ${file}${isUrl ? '' : ` from ${from}`}. Some machines will follow that offer`,
        hint: HINT,
        symptom: from === offer.address ? 'PXE-2' : 'PXE-4',
      };

    const firmware = FIRMWARE.find((one) => one.file === servedPath(file)?.replace(/^ipxe\//, ''));
    const sends = `${offer.address} directs machines to this server to fetch ${file}`;
    if (firmware === undefined)
      return {
        message: `${sends}, which this server does not have. Some machines will follow that offer`,
        hint: HINT,
        symptom: 'PXE-5',
      };

    // A UEFI client that requests the BIOS binary gets the right one (`tftp/boot-file.ts`). The reverse mistake cannot be detected from a
    // request.
    if (file === biosFile && firmware.name !== 'bios')
      return {
        message: `${sends}, but BIOS machines get the same offer and cannot run that file`,
        hint: HINT,
        symptom: 'PXE-6',
      };
  }

  return undefined;
}
