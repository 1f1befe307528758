/** The network config in META key 10: loading it from a boot medium, and the addresses that it assigns (siderolabs/talos platform/metal). */
import { metaNetworkOf } from '../../spec/first-boot-network.ts';
import { decodeMeta, type MetaValue } from '../../talos/meta/transport.ts';
import type { InitialAddress } from '../definition.ts';
import type { Machine } from './state.ts';

export const NETWORK_ID = '0x0a';

/** A boot medium's META values, keyed by Talos resource id. A boot server's command line replaces the image's own values. */
export function metaOfMedium(values: readonly MetaValue[] = [], commandLine?: readonly string[]): Machine['meta'] {
  const encoded = commandLine?.flatMap(
    (word) => /^talos\.environment=INSTALLER_META_BASE64=(.+)$/.exec(word)?.[1] ?? [],
  );
  const all = encoded?.flatMap((text) => decodeMeta(text)) ?? values;
  return Object.fromEntries(all.map(({ key, value }) => [`0x${key.toString(16).padStart(2, '0')}`, value]));
}

/** The machine's leases plus its addresses from META. A config does not remove META addresses, and links listed in META do not use DHCP. */
export function initialAddresses({ definition, leases, meta }: Machine): readonly InitialAddress[] {
  const network = definition.platform === 'metal' ? metaNetworkOf(meta[NETWORK_ID]) : undefined;
  if (network === undefined) return leases;

  const { addresses = [], links = [], routes = [] } = network;
  const first = definition.links[0]?.name;
  const cardOf = (name: string): string | undefined =>
    links.some((link) => link.name === name && link.logical === true)
      ? first
      : definition.links.find((card) => card.name === name || `enx${card.mac.replaceAll(':', '')}` === name)?.name;
  const gateway = routes.find(({ dst }) => dst === '')?.gateway;
  const fixed = addresses.flatMap(({ address, linkName }): readonly InitialAddress[] => {
    const link = cardOf(linkName);
    const [ip = '', prefix] = address.split('/');

    return link === undefined
      ? []
      : [
          {
            kind: 'static',
            isOfPlatform: true,
            link,
            ip,
            prefix: Number(prefix),
            ...(gateway !== undefined && { gateway }),
          },
        ];
  });
  const listed = new Set(links.map(({ name }) => cardOf(name)));

  return [...fixed, ...leases.filter(({ kind, link = first }) => kind !== 'dhcp' || !listed.has(link))];
}
