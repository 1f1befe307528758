/** The Proxmox CSI feature: pod volumes are Proxmox VE disks that move between VMs. Each VM's details come from the cluster file. */
import { fieldsOf, listField } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { addonInstallOptions, PERSISTENCE_TEST } from './addon.ts';
import { kubeletArguments, nodeLabels } from './documents.ts';
import type { FeatureDefinition, FeatureDocument, FeatureRemark, FeatureUse } from './feature.ts';
import { isOnAllNodes, lintTolerations, storageNodes, tolerationsOf } from './in-cluster.ts';
import { textOption } from './options.ts';

const PROVISIONER = 'csi.proxmox.sinextra.dev';
const NAMESPACE = 'csi-proxmox';
const SECRET = 'proxmox-csi-plugin';
const REGION = 'topology.kubernetes.io/region';
const ZONE = 'topology.kubernetes.io/zone';
const CLASS = 'proxmox';

export const PROXMOX_CSI: FeatureDefinition = {
  name: 'proxmox-csi',
  title: 'Persistent volumes on Proxmox VE disks (proxmox-csi-plugin)',
  options: {
    tokenId: { kind: 'text', brief: 'API token of the driver: kubernetes-csi@pve!csi', isRequired: true },
    token: { kind: 'secret', brief: 'the secret of the API token', isRequired: true, sample: 'sample-of-a-rehearsal' },
    storage: { kind: 'text', brief: 'Proxmox storage for the volumes: local-lvm', isRequired: true },
    url: { kind: 'text', brief: 'the URL of the Proxmox API; the nodes’ `proxmox.url` by default' },
    region: { kind: 'text', brief: 'name of the Proxmox cluster in Kubernetes; proxmox by default' },
    insecure: { kind: 'boolean', brief: 'skips verifying the certificate of the Proxmox API; false by default' },
  },
  config: (use) => {
    const { host, vmid } = use.node.proxmox ?? {};
    const region = regionOf(use);

    return {
      documents: [
        ...(host === undefined ? [] : [nodeLabels(use.node, { [REGION]: region, [ZONE]: host })]),
        // The provider id takes effect when the Node registers. Without it, the driver finds the VM by name.
        ...(vmid === undefined ? [] : [kubeletArguments(use.node, { 'provider-id': `proxmox://${region}/${vmid}` })]),
      ],
    };
  },
  lint: proxmoxLint,
  lintRendered: lintTolerations,
  checks: () => [
    { kind: 'node-label', anyOf: [ZONE], setBy: 'Talos' },
    { kind: 'pods', namespace: NAMESPACE, selector: 'app.kubernetes.io/name=proxmox-csi-plugin' },
    { kind: 'storage-class', provisioner: PROVISIONER },
  ],
  addon: (uses) => {
    const [first] = uses;
    const { options } = first;
    const cluster = {
      url: `${urlOf(first) ?? ''}/api2/json`,
      insecure: options['insecure'] === true,
      token_id: options['tokenId'],
      token_secret: options['token'],
      region: regionOf(first),
    };
    const serving = storageNodes(uses);
    const hosts = [...new Set(serving.map(({ node }) => node.proxmox?.host))];

    return {
      chart: {
        name: 'oci://ghcr.io/sergelogvinov/charts/proxmox-csi-plugin',
        release: 'proxmox-csi-plugin',
        values: {
          existingConfigSecret: SECRET,
          storageClass: [{ name: CLASS, storage: options['storage'], fstype: 'ext4', reclaimPolicy: 'Delete' }],
          ...placement(first, serving),
        },
      },
      version: '0.5.9',
      namespace: NAMESPACE,
      isPrivileged: true,
      nodes: serving.map(({ node }) => node.name),
      secrets: [{ name: SECRET, data: { 'config.yaml': { clusters: [cluster] } } }],
      proof: {
        what: 'a volume keeps a file when its pod moves to another VM of the same host',
        scripts: PERSISTENCE_TEST,
        storageClass: CLASS,
        // A volume on local storage stays with its host.
        moves: hosts.map((host) =>
          serving.flatMap(({ node }) => (node.proxmox?.host === host ? [node.kubernetesName] : [])),
        ),
      },
    };
  },
  beforeRemoval: { provisioner: PROVISIONER },
  inCluster: `proxmox-csi-plugin in the namespace ${NAMESPACE}, with the pod security level privileged, and its Secret with the API token`,
  removal: [
    'Delete the persistent volumes first: with reclaimPolicy Delete, their disks are deleted too.',
    'Then remove the driver and its Secret.',
    'Then remove the feature, which drops its labels and kubelet argument from the config.',
  ],
  stays: ['retained disks stay in Proxmox as vm-9999-pvc-…, and belong to no VM'],
  notes: [
    'The token needs VM.Audit, VM.Config.Disk, Datastore.Allocate, Datastore.AllocateSpace and Datastore.Audit.',
    'A VM that has moved to another host keeps the zone of the old one: correct `proxmox: {node: …}`.',
    'The SCSI controller of the VMs must be VirtIO SCSI or VirtIO SCSI single, and a VM can attach at most 24 volumes.',
    `A new cluster needs the token again: \`keep: {secrets: [${NAMESPACE}/${SECRET}]}\` preserves it if it is not in the cluster file.`,
  ],
  source: 'https://github.com/sergelogvinov/proxmox-csi-plugin/blob/main/docs/install.md',
};

/** The node plugin exits on a node without the topology labels, so it runs only where the feature has set them. */
function placement(first: FeatureUse, serving: readonly FeatureUse[]): FeatureDocument {
  const tolerations = tolerationsOf(serving);
  const tolerating = tolerations.length === 0 ? {} : { tolerations };
  const node = { ...tolerating, ...(isOnAllNodes(first) ? {} : { nodeSelector: { [REGION]: regionOf(first) } }) };
  return Object.keys(node).length === 0 ? {} : { ...tolerating, node };
}

function regionOf({ options }: FeatureUse): string {
  return textOption(options, 'region') ?? 'proxmox';
}

function urlOf({ options, node }: FeatureUse): string | undefined {
  return (textOption(options, 'url') ?? node.proxmox?.url)?.replace(/\/+$/, '');
}

function proxmoxLint(use: FeatureUse): readonly FeatureRemark[] {
  const { node, options } = use;
  const remarks: FeatureRemark[] = [];

  if (node.proxmox?.host === undefined && node.labels?.[ZONE] === undefined && !node.isPatched(ZONE))
    remarks.push({
      ...byRule('proxmox-csi-host'),
      message: `the Proxmox host of \`${node.name}\` is not known, so the CSI driver cannot start on that node`,
      hint: 'Write `proxmox: {node: HOST}` on the node or its class, or exclude the node with `nodes: […]`.',
    });

  if (Boolean(options['install']) && urlOf(use) === undefined)
    remarks.push({
      ...byRule('proxmox-csi-url'),
      message: 'the driver must know the address of the Proxmox API',
      hint: 'Write `url: https://HOST:8006`.',
    });

  return [...remarks, ...trustRemarks(use)];
}

/** Where Go looks for trusted certificates in the driver's image. */
const TRUST_FOLDERS = /^\/etc\/(?:ssl|pki)(?:\/|$)/;

/** The driver knows neither `proxmox.fingerprint` nor `proxmox.ca`. It trusts its image's CAs, or nothing is verified (pkg/proxmoxpool/pool.go). */
function trustRemarks(use: FeatureUse): readonly FeatureRemark[] {
  const { node, options } = use;
  const wants = addonInstallOptions(options);
  const url = urlOf(use);
  if (wants === undefined || url === undefined || wants.manifests !== undefined || options['insecure'] === true)
    return [];

  const { values = {} } = wants;
  const mountsCa = listField(values, 'extraVolumeMounts').some((one) =>
    TRUST_FOLDERS.test(String(fieldsOf(one)['mountPath'])),
  );
  if (mountsCa || 'existingConfigSecret' in values) return [];

  const trust =
    URL.canParse(url) && node.proxmox?.url?.startsWith(`https://${new URL(url).hostname}:`)
      ? node.proxmox.trust
      : undefined;
  if (trust === 'system' || (trust === undefined && options['insecure'] === false)) return [];

  const cures =
    'Mount the CA at /etc/ssl/certs/ca-certificates.crt with `extraVolumes` and `extraVolumeMounts` in `install.values`, or write `insecure: true`, which sends the token to an unverified server.';

  return [
    trust === undefined
      ? {
          rule: 'proxmox-csi-trust',
          severity: 'notice',
          message: `the CSI driver trusts only public CAs, and a stock Proxmox such as ${url} has a private one`,
          hint: `${cures} If the certificate is from a public CA, write \`insecure: false\`.`,
        }
      : {
          rule: 'proxmox-csi-trust',
          severity: 'warning',
          message: `the CSI driver does not get \`proxmox.${trust}\`, so it refuses a private certificate of ${url}, and no PVC gets a volume`,
          hint: cures,
        },
  ];
}
