import { bundleExpiries, clientExpiries, nodeExpiries } from '../../app/credentials/certificates.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { verifyBundle } from '../../app/credentials/verify-bundle.ts';
import { expiryText, type Expiry } from '../../health/expiry.ts';
import { outdatedBundle } from '../../lifecycle/core/index.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { printJson, printProse } from '../output.ts';
import { renderTable } from '../terminal/table.ts';
import { openEnvironment } from '../world.ts';
import type { CertificatesFlags } from './certificates.ts';

export async function runCertificates(this: IchorContext, flags: CertificatesFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const target = {
    cluster,
    bundle: await openBundle(this, cluster),
    environment: openEnvironment(this, flags),
    at: flags.at,
  };
  const [verified, { answers, silent }] = await Promise.all([
    verifyBundle(this, target),
    nodeExpiries(this, target, cluster.nodes),
  ]);
  const outdated = outdatedBundle(verified);
  if (outdated !== undefined) this.say(`warning: ${outdated.message}. ${outdated.hint}`);
  const certificates = [
    ...bundleExpiries(target),
    ...(await clientExpiries(this, target, verified)),
    ...answers.flat(),
  ];

  if (flags.output === 'json') printJson(this, { certificates, silent });
  else {
    const notes = [
      ...certificates.filter(({ state }) => state !== 'valid').map((one) => `${expiryText(one)}\n  ${one.fix}`),
      ...silent.map(({ node, why }) => `The certificates of ${node} were not read: ${why}.`),
    ];
    printProse(this, [renderExpiries(certificates, target.environment.clock.now()), ...notes].join('\n\n'));
  }

  if (certificates.some(({ state }) => state === 'expired' || state === 'revoked')) throw new Exit(3);
  if (silent.length > 0) throw new Exit(5);
}

function renderExpiries(all: readonly Expiry[], now: number): string {
  const keyOf = ({ source, name, place }: Expiry): string => (source === 'node' ? name : `${name} ${place}`);
  const rows = [...new Set(all.map(keyOf))].flatMap((key) => {
    const same = all.filter((one) => keyOf(one) === key);
    const [first] = same.toSorted((one, other) => (one.expiresAt ?? '').localeCompare(other.expiresAt ?? ''));
    if (first === undefined) return [];

    const place = {
      bundle: 'bundle',
      client: 'here',
      node: same.length === 1 ? first.place : `${first.place} +${same.length - 1}`,
    };

    return [
      [
        first.name,
        place[first.source],
        first.expiresAt?.slice(0, 10) ?? 'never',
        remainingValidityText(first, now),
        first.renewal,
      ],
    ];
  });

  return renderTable(['NAME', 'WHERE', 'EXPIRES', 'LEFT', 'RENEWAL'], rows);
}

function remainingValidityText({ state, expiresAt }: Expiry, now: number): string {
  if (state === 'expired' || state === 'revoked') return state;
  if (expiresAt === undefined) return '-';
  const hours = Math.floor((Date.parse(expiresAt) - now) / 3_600_000);
  if (hours < 48) return `${hours}h`;
  return hours < 2 * 8_760 ? `${Math.floor(hours / 24)}d` : `${Math.floor(hours / 8_760)}y`;
}
