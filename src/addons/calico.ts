/** Installs Calico from its operator's manifest, without Helm, and with an Installation that works on Talos. */
import type { Manifest } from '../kubernetes/port.ts';
import type { Cluster, CniWants } from '../spec/model.ts';
import { merge } from '../base/merge.ts';
import type { Recipe } from './recipe.ts';

const API = 'operator.tigera.io/v1';

export function calicoRecipe(cluster: Cluster, { version, values = {}, manifests }: CniWants): Recipe {
  return {
    name: 'cni',
    product: 'calico',
    title: 'Calico',
    version: version === undefined ? undefined : version.replace(/^v/, ''),
    latest: '3.32.1',
    defaultedBy: 'operator',
    source: {
      kind: 'files',
      places: manifests ?? [
        'https://raw.githubusercontent.com/projectcalico/calico/vVERSION/manifests/tigera-operator.yaml',
      ],
      namespace: 'tigera-operator',
    },
    objects: [
      installation(cluster, values),
      { apiVersion: API, kind: 'APIServer', metadata: { name: 'default' }, spec: {} },
    ],
  };
}

function installation({ network }: Cluster, values: Readonly<Record<string, unknown>>): Manifest {
  const spec = {
    // The volume plugin paths are read-only on Talos, and the FlexVolume path no longer exists in 1.14.
    flexVolumePath: 'None',
    kubeletVolumePluginPath: 'None',
    calicoNetwork: {
      bgp: 'Disabled',
      linuxDataplane: 'Nftables',
      ipPools: network.pods.map((cidr) => ({ cidr, encapsulation: 'VXLAN', natOutgoing: 'Enabled' })),
    },
  };
  return { apiVersion: API, kind: 'Installation', metadata: { name: 'default' }, spec: merge(spec, values) };
}
