/** The cluster's CAs, keys and tokens, which every config gets from the secrets bundle. */
import { LIVE, NEVER_IDENTITY, NEVER_KEY, REBOOT, RESTARTS_API_SERVER, RESTARTS_CLIENTS } from '../effect.ts';
import type { Row } from '../row.ts';
import { anyOf, fieldsBelow, matchSettings } from '../setting.ts';

export const SECRETS_ENCRYPTION = matchSettings('KubeEtcdEncryptionConfig');
export const TOKEN_ISSUER = matchSettings('KubeServiceAccountConfig.issuer.issuerURL');

const TOKENS = matchSettings(
  'machine.token',
  'cluster.token',
  'cluster.aescbcEncryptionSecret',
  'cluster.secretboxEncryptionSecret',
);
const LEGACY_KEY_PAIRS = matchSettings(
  'machine.ca',
  'cluster.ca',
  'cluster.aggregatorCA',
  'cluster.serviceAccount',
  'cluster.etcd.ca',
);
const CA_DOCUMENTS = matchSettings('KubeAPIServerCAConfig', 'KubeAggregatorCAConfig');
const ISSUING_CAS = fieldsBelow(anyOf(CA_DOCUMENTS, matchSettings('EtcdCAConfig')), 'issuingCA');
const CLUSTER_SECRET = matchSettings('cluster.secret', 'DiscoveryIdentityConfig.clusterSecret');
const SIGNING_KEY = matchSettings('KubeServiceAccountConfig.issuer.privateKey');

/** The settings whose values come from the bundle, including its certificates and ids. */
export const FROM_BUNDLE = anyOf(
  TOKENS,
  LEGACY_KEY_PAIRS,
  ISSUING_CAS,
  CLUSTER_SECRET,
  SIGNING_KEY,
  matchSettings(
    'cluster.id',
    'DiscoveryIdentityConfig.clusterID',
    'KubeAPIServerCAConfig.acceptedCAs',
    'KubeEtcdEncryptionConfig.config',
  ),
);

export const KEY_ROWS: readonly Row[] = [
  { setting: TOKENS, effect: NEVER_KEY, visibility: 'secret' },
  {
    setting: anyOf(LEGACY_KEY_PAIRS, CA_DOCUMENTS, SECRETS_ENCRYPTION, matchSettings('KubeServiceAccountConfig')),
    effect: NEVER_KEY,
    visibility: 'text',
  },
  { setting: anyOf(fieldsBelow(anyOf(LEGACY_KEY_PAIRS, ISSUING_CAS), 'key'), SIGNING_KEY), visibility: 'secret' },

  { setting: fieldsBelow(SECRETS_ENCRYPTION, 'config.*.secret'), visibility: 'secret' },
  {
    setting: fieldsBelow(SECRETS_ENCRYPTION, 'config.resources.resources', 'config.resources.providers.*.name'),
    visibility: 'public',
  },

  { setting: matchSettings('cluster.id', 'DiscoveryIdentityConfig'), effect: NEVER_IDENTITY, visibility: 'text' },
  { setting: CLUSTER_SECRET, effect: NEVER_IDENTITY, visibility: 'secret' },

  // Comparisons see these documents as `cluster.etcd`, except for the accepted CAs. A change of those restarts etcd at once, so it is staged.
  { setting: matchSettings('EtcdMemberConfig'), effect: REBOOT, visibility: 'public' },
  { setting: matchSettings('EtcdCAConfig'), effect: REBOOT, visibility: 'text' },

  { setting: matchSettings('machine.acceptedCAs'), effect: LIVE, visibility: 'text' },
  {
    setting: matchSettings('cluster.acceptedCAs', 'KubeAPIServerCAConfig.acceptedCAs'),
    effect: RESTARTS_CLIENTS,
    visibility: 'text',
  },
  {
    setting: anyOf(TOKEN_ISSUER, matchSettings('KubeServiceAccountConfig.accepted')),
    effect: RESTARTS_API_SERVER,
    visibility: 'public',
  },
];
