/** The settings of the objects that Talos deploys into the cluster. */
import { KUBERNETES } from '../effect.ts';
import type { Row } from '../row.ts';
import { anyOf, fieldsBelow, matchSettings } from '../setting.ts';

export const CNI_FIELD = matchSettings('cluster.network.cni');
export const FLANNEL_DOCUMENT = matchSettings('KubeFlannelCNIConfig');
export const KUBE_PROXY = matchSettings('cluster.proxy', 'KubeProxyConfig');
export const KUBE_PROXY_DISABLED = matchSettings('cluster.proxy.disabled');
export const KUBE_PROXY_ENABLED = matchSettings('KubeProxyConfig.enabled');
export const CORE_DNS = matchSettings('cluster.coreDNS', 'KubeCoreDNSConfig');
export const INLINE_MANIFESTS = matchSettings('cluster.inlineManifests', 'KubeInlineManifestConfig');
export const EXTRA_MANIFESTS = matchSettings(
  'cluster.extraManifests',
  'cluster.extraManifestHeaders',
  'KubeExternalManifestConfig',
);
/** The migration to documents makes this name from the manifest's URL, so it is no more public than that. */
export const EXTERNAL_MANIFEST_NAME = matchSettings('KubeExternalManifestConfig.name');
export const MANIFESTS = anyOf(INLINE_MANIFESTS, EXTRA_MANIFESTS);

export const MANIFEST_ROWS: readonly Row[] = [
  { setting: anyOf(CNI_FIELD, FLANNEL_DOCUMENT, CORE_DNS), effect: KUBERNETES, visibility: 'public' },
  // The WireGuard backend takes its pre-shared key here.
  { setting: fieldsBelow(FLANNEL_DOCUMENT, 'backendExtraConfig'), visibility: 'text' },
  { setting: KUBE_PROXY, effect: KUBERNETES, readBack: 'kubeProxy', visibility: 'public' },

  { setting: INLINE_MANIFESTS, effect: KUBERNETES, visibility: 'text' },
  { setting: matchSettings('cluster.inlineManifests.name'), visibility: 'public' },

  // The link to a private manifest has its token in the path or in a header.
  {
    setting: anyOf(EXTRA_MANIFESTS, matchSettings('cluster.externalCloudProvider.manifests')),
    effect: KUBERNETES,
    visibility: 'text',
  },
  { setting: fieldsBelow(CNI_FIELD, 'urls'), visibility: 'text' },
];
