/** Collects certificate expiry dates from the bundle's CAs, the user's client configs and the nodes. */
import { resolve } from 'node:path';
import { parse } from 'yaml';
import { shellWord } from '../../base/shell-word.ts';
import { inspectCertificate, isIssuedBy } from '../../pki/inspect.ts';
import { secretIn } from '../../secrets/bundle-notes.ts';
import { decodePem } from '../../secrets/bundle.ts';
import { kubeconfigPaths } from '../../secrets/kubeconfig.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { readNodeCertificates, type NodeCertificate } from '../../talos-api/resources/certificates.ts';
import { listAt, textAt } from '../../talos/effective/accessors.ts';
import { SECRET_NAMES, SECRET_TITLES, type SecretName } from '../../talos/secrets-bundle.ts';
import { askNodes, type NodeAnswers } from '../nodes/ask-nodes.ts';
import type { Host } from '../environment/host.ts';
import { kubeUserName, talosContextName } from './cluster-context.ts';
import { readTalosconfig } from './talosconfig-check.ts';
import type { AccessRequest } from '../nodes/access.ts';
import type { BundleState } from '../../observe/facts/bundle-state.ts';
import { NOTICE_MS, type Expiry } from '../../health/expiry.ts';

const DAY_MS = 86_400_000;
/** Warn early: a CA must be rotated before it expires, in a maintenance window. */
const CA_NOTICE_MS = 180 * DAY_MS;

function expiryStatus(pem: string, now: number, noticeMs: number): Pick<Expiry, 'expiresAt' | 'state'> {
  const { notBefore, notAfter } = inspectCertificate(pem);
  const leftMs = notAfter.getTime() - now;
  // Short-lived certificates count as expiring only in the last 10 % of their lifetime. Talos renews its 24-hour certificates at 50 %, and the
  // kubelet by 90 %.
  const expiresSoon = leftMs < Math.min(noticeMs, (notAfter.getTime() - notBefore.getTime()) / 10);
  return { expiresAt: notAfter.toISOString(), state: leftMs <= 0 ? 'expired' : expiresSoon ? 'expiring' : 'valid' };
}

export function bundleExpiries({ cluster, bundle, environment }: AccessRequest): readonly Expiry[] {
  // A reader knows only the CAs in its two client configs.
  const known = cluster.running?.isReader === true ? (['talos-ca', 'kubernetes-ca'] as const) : SECRET_NAMES;
  const all = known.map((secret): Expiry => {
    const crt = secretIn(bundle, secret)?.crt;
    const fix = `ichor rotate ${secret}`;
    const life =
      crt === undefined
        ? { state: 'valid' as const }
        : expiryStatus(decodePem(crt), environment.clock.now(), CA_NOTICE_MS);

    return { name: SECRET_TITLES[secret], source: 'bundle', place: cluster.secrets, ...life, renewal: fix, fix };
  });

  return all.toSorted((one, other) => Number(one.expiresAt === undefined) - Number(other.expiresAt === undefined));
}

/** Expiry dates of the credentials in the user's talosconfig and kubeconfig. */
export async function clientExpiries(
  host: Host,
  { cluster, bundle, environment }: AccessRequest,
  verified: BundleState | undefined,
): Promise<readonly Expiry[]> {
  const expiry = (name: string, secret: SecretName, place: string, encoded: string | undefined): readonly Expiry[] => {
    if (encoded === undefined || encoded === '') return [];

    const pem = decodePem(encoded);
    const cas = [secretIn(bundle, secret), bundle.ichor?.rotation?.next[secret]].flatMap((one) => one?.crt ?? []);
    const isFromBundle = cas.some((ca) => isIssuedBy(pem, decodePem(ca)));

    // A certificate from another CA counts as revoked only if the nodes confirm the bundle's CA. Otherwise it may be the valid certificate.
    const state = verified?.secrets.find((one) => one.name === secret)?.state;
    const isRevoked = !isFromBundle && (state === 'current' || state === 'in-rotation');
    const fix = `ichor ${name}${isRevoked ? ' --replace' : ''}`;
    const life = expiryStatus(pem, environment.clock.now(), NOTICE_MS);

    return [
      {
        name: `your ${name}`,
        source: 'client',
        place,
        ...life,
        ...(isRevoked && { state: 'revoked' }),
        renewal: fix,
        fix,
      },
    ];
  };
  const { path, config } = await readTalosconfig(host);
  const files = kubeconfigPaths(host.env);
  const texts = await Promise.all(files.map((file) => readOptionalFile(resolve(host.cwd, file))));
  const kubeconfigs = texts.map((text): unknown => parse(text ?? '', { logLevel: 'silent' }));
  const contextName = talosContextName(config, cluster.name, decodePem(bundle.certs.os.crt));
  const userName = kubeUserName(kubeconfigs, cluster.name, decodePem(bundle.certs.k8s.crt));

  return [
    ...expiry('talosconfig', 'talos-ca', path, config?.contexts.get(contextName)?.crt),
    ...files.flatMap((file, index) => {
      const user = listAt(kubeconfigs[index], 'users').find((one) => textAt(one, 'name') === userName);
      return expiry('kubeconfig', 'kubernetes-ca', file, textAt(user, 'user', 'client-certificate-data'));
    }),
  ];
}

const RENEWALS: Readonly<Record<NodeCertificate['renewal'], string>> = {
  itself: 'automatic',
  boot: 'at each boot',
  restart: 'at each boot',
};

export function nodeExpiries(
  host: Host,
  way: AccessRequest,
  nodes: readonly NodeSpec[],
): Promise<NodeAnswers<readonly Expiry[]>> {
  return askNodes(host, way, nodes, (node, session) =>
    expiriesOfNode(node, session, { now: way.environment.clock.now(), signal: host.signal }),
  );
}

async function expiriesOfNode(
  { name: place, role }: NodeSpec,
  session: TalosNodeSession,
  { now, signal }: { readonly now: number; readonly signal: AbortSignal },
): Promise<readonly Expiry[]> {
  return (await readNodeCertificates(session, role === 'controlplane', { signal })).map(({ name, pem, renewal }) => ({
    name,
    source: 'node',
    place,
    ...expiryStatus(pem, now, NOTICE_MS),
    renewal: RENEWALS[renewal],
    fix: `ichor reboot ${shellWord(place)}`,
  }));
}
