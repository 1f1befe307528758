/** Node prerequisites for cluster storage: iSCSI and NFS. */
import type { FeatureDefinition } from './feature.ts';

const EXTENSIONS = 'https://github.com/siderolabs/extensions/tree/main/storage';

export const ISCSI: FeatureDefinition = {
  name: 'iscsi',
  title: 'iSCSI initiator for CSI drivers',
  options: {},
  image: () => ({ extensions: ['iscsi-tools'] }),
  inCluster: 'the CSI driver, with the values for Talos (iscsiadm by nsenter)',
  removal: ['Remove the volumes and the driver first. Then remove the feature; an upgrade removes the extension.'],
  notes: ['Talos derives the initiator’s name from the node; the target must allow it.'],
  source: `${EXTENSIONS}/iscsi-tools`,
};

export const NFS: FeatureDefinition = {
  name: 'nfs',
  title: 'NFS: version 3 with locks, or a server in a pod',
  options: {
    server: { kind: 'boolean', brief: 'also loads the kernel module of the NFS server' },
    locks: { kind: 'boolean', brief: 'supports NFSv3 locks (rpcbind, statd); true by default' },
  },
  image: ({ options }) => ({
    extensions: [...(options['locks'] === false ? [] : ['nfs-utils']), ...(options['server'] === true ? ['nfsd'] : [])],
    modules: options['server'] === true ? [{ name: 'nfsd' }] : [],
  }),
  inCluster: 'csi-driver-nfs',
  removal: ['Remove the volumes and the driver first. Then remove the feature; an upgrade removes the extension.'],
  notes: [
    'NFSv4 does not need this feature: the client is in the kernel.',
    'rpcbind listens on port 111 of all interfaces.',
  ],
  source: `${EXTENSIONS}/nfs-utils`,
};
