/** Maps talhelper and Talos keys to their cluster file equivalents. */

const EQUIVALENT_KEYS: Readonly<Record<string, string>> = {
  clusterName: '`name`',
  talosVersion: '`talos`',
  kubernetesVersion: '`kubernetes`',
  k8sVersion: '`kubernetes`',
  controlPlane: '`role: controlplane` of each node',
  worker: '`role: worker` of each node',
  hostname: "the node's key under `nodes`",
  ip: '`address`',
  ipAddress: '`address`',
  installDisk: '`install: {disk: …}`',
  installDiskSelector: '`install: {disk: {serial: …}}`',
  talosImageURL: '`image: {installer: …}`',
  extraKernelArgs: '`image: {kernelArgs: […]}`',
  networkInterfaces: '`links`',
  interfaces: '`links`',
  nodeLabels: '`labels`',
  nodeTaints: '`taints`',
  clusterPodNets: '`network: {pods: …}`',
  podSubnets: '`network: {pods: …}`',
  clusterSvcNets: '`network: {services: …}`',
  serviceSubnets: '`network: {services: …}`',
  allowSchedulingOnMasters: '`scheduling: true`',
  allowSchedulingOnControlPlanes: '`scheduling: true`',
  additionalApiServerCertSans: '`certSANs`',
  additionalMachineCertSans: '`certSANs`',
  machine: '`patches`, as an item: `- machine: …`',
  cluster: '`patches`, as an item: `- cluster: …`',
};

/** The cluster file equivalent of another tool's key. */
export function equivalentKey(word: string): string | undefined {
  return Object.hasOwn(EQUIVALENT_KEYS, word) ? EQUIVALENT_KEYS[word] : undefined;
}
