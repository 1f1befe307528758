/** Reads a node's network config from META key 10. Those addresses stay on the link alongside the machine config's, and survive upgrades. */
import { createHash } from 'node:crypto';
import { metaAddresses, metaNetworkOf, NETWORK_KEY } from '../../spec/first-boot-network.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { metaKeyKind } from './boot-fallback.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread, type FactValues } from './observation.ts';

export async function readMetaNetwork(session: TalosNodeSession, options: CallOptions): Promise<string | undefined> {
  return (await readAll(session, metaKeyKind, options)).find(({ key }) => key === NETWORK_KEY)?.value;
}

/** Summarises the document independently of its formatting. The text is only hashed, since it may hold a WireGuard key. */
export function summaryOf(text: string): NonNullable<FactValues['metaNetwork']> {
  const network = metaNetworkOf(text);
  return {
    addresses: metaAddresses(network),
    hash: createHash('sha256')
      .update(JSON.stringify(network ?? text))
      .digest('hex'),
  };
}

export const metaNetworkFact: FactReaders<'metaNetwork'> = {
  async metaNetwork({ node, session, mode, options }) {
    if (node?.platform !== 'metal') return read(null, 'the platform');
    if (mode === 'maintenance') return unread('it runs no config');
    const text = await readMetaNetwork(session, options);
    return read(text === undefined ? null : summaryOf(text), 'META key 10');
  },
};
