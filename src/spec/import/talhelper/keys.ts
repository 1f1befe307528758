/** Every key that talhelper reads in a `talconfig.yaml` (v3.1.16, `pkg/config/config.go`). It silently ignores all others. */

/** Keys that can be set on a node or on its group (`controlPlane`, `worker`). */
const GROUP_KEYS = [
  'nodeLabels',
  'nodeAnnotations',
  'nodeTaints',
  'machineDisks',
  'machineFiles',
  'disableSearchDomain',
  'kernelModules',
  'nameservers',
  'networkInterfaces',
  'extraManifests',
  'certSANs',
  'patches',
  'talosImageURL',
  'noSchematicValidate',
  'schematic',
  'imageSchematic',
  'machineSpec',
  'ingressFirewall',
  'extensionServices',
  'volumes',
  'userVolumes',
  'filenameTmpl',
];

export const KEYS = {
  cluster: [
    'clusterName',
    'talosVersion',
    'kubernetesVersion',
    'endpoint',
    'domain',
    'allowSchedulingOnMasters',
    'allowSchedulingOnControlPlanes',
    'additionalMachineCertSans',
    'additionalApiServerCertSans',
    'inlineManifests',
    'clusterPodNets',
    'clusterSvcNets',
    'cniConfig',
    'patches',
    'nodes',
    'imageFactory',
    'controlPlane',
    'worker',
  ],
  group: GROUP_KEYS,
  node: [
    'hostname',
    'ipAddress',
    'controlPlane',
    'installDisk',
    'installDiskSelector',
    'ignoreHostname',
    'overridePatches',
    'overrideExtraManifests',
    'overrideMachineCertSANs',
    ...GROUP_KEYS,
  ],
} as const satisfies Record<string, readonly string[]>;

/** Leftover keys from other tools and old releases, each with an explanation. */
export const FORMER_KEYS: Readonly<Record<string, string>> = {
  configPatches: 'talhelper 3 reads `patches` only',
  inlinePatch: 'talhelper 3 reads `patches` only',
  stableHostname: 'since Talos 1.2, the version determines this setting',
};
