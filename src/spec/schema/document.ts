/** The cluster file as a whole. The JSON Schema for editors is made out of this same source (`json-schema.ts`). */
import * as z from 'zod';
import { backup } from './backup.ts';
import { limits } from './limits.ts';
import { classSchema, machineShape, nodeSchema, sharedOptions } from './node.ts';
import {
  chartValues,
  cidr,
  dnsLabel,
  hostname,
  ip,
  names,
  oneOrMore,
  secretReference,
  stringMap,
  version,
} from './scalars.ts';

const endpoint = z
  .union(
    [
      z.string(),
      z.strictObject({
        url: z.string().meta({ description: 'https://HOST:6443' }),
        outside: z
          .string()
          .optional()
          .meta({ description: 'What answers there when it is no node and no VIP of this cluster: "haproxy on nuc".' }),
      }),
    ],
    'expected https://HOST:6443, or {url: …, outside: "what answers there"}',
  )
  .meta({
    description: 'The Kubernetes API as clients see it, with its port. Only one that is `outside` may leave out 443.',
  });

const addonVersion = z.string('expected text: put the version in quotes').optional().meta({
  description: 'Default: the newest that this Ichor knows for the first install; after that, what runs stays.',
});
const values = chartValues.optional();
const manifests = z
  .array(z.string())
  .min(1)
  .meta({ description: 'Paths, relative to this file, or addresses of Kubernetes manifests.' });

const cni = z
  .union(
    [
      z.enum(['flannel', 'none', 'cilium', 'calico']),
      z
        .strictObject({ urls: z.array(z.string()).min(1) })
        .meta({ description: 'Manifests that Talos fetches itself.' }),
      z.strictObject({
        cilium: z.strictObject({
          version: addonVersion,
          values: values.meta({
            description: 'Of the chart, or their file; they override those that Ichor sets for Talos.',
          }),
        }),
      }),
      z.strictObject({
        calico: z.strictObject({
          version: addonVersion,
          values: values.meta({ description: 'Spec of the operator’s Installation.' }),
          manifests: manifests.optional().meta({ description: 'In place of the operator’s published manifest.' }),
        }),
      }),
      z.strictObject({
        chart: z.strictObject({
          name: z.string().meta({ description: 'Name in the repository, oci://…, or a path relative to this file.' }),
          repository: z.string().optional().meta({ description: 'https://…' }),
          version: z.string('expected text: put the version in quotes').optional(),
          release: dnsLabel.optional().meta({ description: 'Default: the last part of the name.' }),
          namespace: dnsLabel.optional().meta({ description: 'Default kube-system.' }),
          values,
        }),
      }),
      z.strictObject({ manifests }),
    ],
    'expected flannel, cilium, calico, none, or a map with one of cilium, calico, chart, manifests, urls',
  )
  .meta({
    description: 'flannel (default, by Talos); cilium, calico, a chart or manifests, installed by `ichor apply`; none.',
  });

const network = z
  .strictObject({
    subnet: cidr.optional().meta({ description: 'The network that the nodes’ addresses lie in.' }),
    gateway: ip.optional(),
    nameservers: z.array(ip).optional(),
    timeservers: names.optional(),
    searchDomains: names.optional(),
    vip: ip.optional().meta({
      description: 'Shared address of the control planes (layer 2: one owner at a time, fails over, does not balance).',
    }),
    pods: oneOrMore(cidr, 'expected a network such as 10.244.0.0/16, or two of them').optional(),
    services: oneOrMore(cidr, 'expected a network such as 10.96.0.0/12, or two of them').optional(),
    domain: z.string().optional().meta({ description: 'DNS domain of the cluster. Default cluster.local.' }),
    cni: cni.optional(),
    kubeProxy: z
      .boolean('expected true or false')
      .optional()
      .meta({ description: 'Default true. false when the CNI replaces it.' }),
    discovery: z
      .boolean('expected true or false')
      .optional()
      .meta({ description: 'Talos’ discovery service. Default true.' }),
    kubePrism: z
      .union(
        [z.boolean(), z.strictObject({ enabled: z.boolean().optional(), port: z.int().min(1).max(65535).optional() })],
        'expected true, false or {port: 7445}',
      )
      .optional(),
    kubeSpan: z.boolean('expected true or false').optional(),
  })
  .meta({ id: 'network' });

const feature = z
  .union(
    [
      z.boolean(),
      z.looseObject({
        nodes: z.array(hostname).optional().meta({ description: 'The nodes that get it; all when absent.' }),
        ...sharedOptions,
      }),
    ],
    'expected true, or a map of options',
  )
  .meta({ id: 'feature' });

const credentials = z.strictObject({
  username: z.string().optional(),
  password: secretReference.optional().meta({ description: 'Or a token, for https.' }),
  sshKey: secretReference.optional().meta({ description: 'A private key, for ssh.' }),
  knownHosts: z.string().optional().meta({ description: 'Flux: the server’s line of known_hosts, for ssh.' }),
});
const repository = {
  repo: z.string().optional().meta({ description: 'Address of the Git repository that the cluster follows.' }),
  path: z.string().optional().meta({ description: 'Folder in it. Default: its root.' }),
  credentials: credentials.optional(),
  checkout: z.string().optional().meta({
    description:
      'A copy of the repository on this computer, relative to this file. It is read in place of a fetch by git.',
  }),
};

const argocd = z.strictObject({
  version: addonVersion.meta({ description: 'Of the chart argo-cd, such as "9.0.3".' }),
  ...repository,
  revision: z.string().optional().meta({ description: 'Branch, tag or commit. Default HEAD.' }),
  recurse: z.boolean().optional().meta({
    description: 'Also read the folders below `path`. Only for plain manifests, not for a kustomization or chart.',
  }),
  manifests: manifests.optional().meta({ description: 'In place of the chart, such as Argo CD’s own install.yaml.' }),
  values: values.meta({ description: 'Of the chart, or their file; they override those that Ichor sets.' }),
  labels: z
    .record(z.string(), z.string())
    .optional()
    .meta({ description: 'Of this cluster, for the cluster generator of ApplicationSets.' }),
  annotations: stringMap.optional().meta({ description: 'Of this cluster, for the templates of ApplicationSets.' }),
  pullSecrets: z
    .record(dnsLabel, z.strictObject({ registry: z.string(), username: z.string(), password: secretReference }))
    .optional()
    .meta({ description: 'Image pull secrets in the namespace argocd, by name. Argo CD’s own pods use them.' }),
});

const flux = z.strictObject({
  version: addonVersion.meta({ description: 'Such as "2.9.4".' }),
  ...repository,
  revision: z.string().optional().meta({ description: 'Branch. Default main.' }),
  ageKey: secretReference.optional().meta({ description: 'With which Flux decrypts what SOPS has encrypted in Git.' }),
  manifests: manifests.optional().meta({ description: 'In place of Flux’ published manifest.' }),
});

const program = z.array(z.string()).min(1);
const gateCommands = {
  before: program.optional().meta({ description: 'Runs before a node goes down, when all checks have passed.' }),
  after: program
    .optional()
    .meta({ description: 'Runs when the node is back, before the checks; also after a killed run.' }),
};
const NO_GATE = 'expected { http: URL }, { command: [PROGRAM, …] }, or { before: [PROGRAM, …], after: [PROGRAM, …] }';
const gate = z.union(
  [
    z.strictObject({ http: z.url({ protocol: /^https?$/ }), ...gateCommands }),
    z.strictObject({ command: program, ...gateCommands }),
    z.strictObject(gateCommands).refine(({ before, after }) => (before ?? after) !== undefined, NO_GATE),
  ],
  NO_GATE,
);

const acceptance = z.strictObject({
  rule: z.string('expected the name of a rule, such as no-identity'),
  nodes: z.array(hostname, 'expected a list of nodes').min(1, 'expected at least one node').optional(),
  reason: z.string('expected a reason').regex(/\S/, 'expected a reason'),
});

export const documentSchema = z
  .strictObject({
    ichor: z
      .literal(1, 'expected 1: the only format that this version of Ichor reads')
      .meta({ description: 'Format of this file.' }),
    extends: oneOrMore(z.string(), 'expected the path of a base file, or a list of them')
      .optional()
      .meta({ description: 'Base files below this one, relative to it.' }),
    name: dnsLabel.meta({ description: 'Name of the cluster.' }),
    endpoint,
    talos: version.meta({ description: 'Talos version, such as v1.13.9. A node may carry its own.' }),
    kubernetes: version.meta({ description: 'Kubernetes version, such as v1.36.3.' }),
    secrets: z
      .string()
      .optional()
      .meta({ description: 'The secrets bundle of the cluster. Default secrets.sops.yaml.' }),
    network: network.optional(),
    scheduling: z
      .boolean('expected true or false')
      .optional()
      .meta({ description: 'Workloads on control planes. Default false.' }),
    accept: z.array(acceptance, 'expected a list of {rule: …, reason: …}').optional(),
    limits: limits.optional(),
    gates: z.record(dnsLabel, gate).optional().meta({
      description:
        'Checks of your own that must pass before a node is taken away and after it is back: a URL that answers 2xx, or a command that ends with 0. A gate can also run a command at each of these two moments.',
    }),
    ...machineShape,
    classes: z.record(z.string(), classSchema).optional().meta({ description: 'What machines have in common.' }),
    nodes: z
      .record(hostname, nodeSchema)
      .meta({ description: 'The machines, by host name. The first control plane is the one that is bootstrapped.' }),
    features: z
      .record(z.string(), feature)
      .optional()
      .meta({ description: 'Extension, service configuration, in-cluster part and checks as one thing.' }),
    variables: z
      .record(z.string().regex(/^[A-Za-z_]\w*$/, 'expected a name of letters, digits and _'), secretReference)
      .optional()
      .meta({ description: 'Secrets that patches name as ${NAME}: where each is found, never the secret itself.' }),
    literal: z.array(z.string('expected text: put it in quotes')).optional().meta({
      description:
        'Texts such as "${HOME}" or "PROXY=" that are meant literally in a config; others like them are errors.',
    }),
    gitops: z
      .strictObject({ argocd: argocd.optional(), flux: flux.optional() })
      .optional()
      .meta({ description: 'Installed by `ichor apply` once pods have a network.' }),
    keep: z
      .strictObject({
        secrets: z
          .array(z.string().regex(/^[^/]+\/[^/]+$/, 'expected NAMESPACE/NAME'))
          .min(1, 'expected one at least')
          .meta({
            description: 'As NAMESPACE/NAME; * matches anything. `ichor secrets save` saves them.',
          }),
        file: z.string().optional().meta({ description: 'Where they are, encrypted. Default kept.sops.yaml.' }),
      })
      .optional()
      .meta({ description: 'Secrets in the cluster that must outlive it; a new one gets them before GitOps starts.' }),
    backup: backup.optional(),
    podImages: z
      .strictObject({
        test: z.string().optional().meta({ description: 'Tries network, storage and GPUs; needs BusyBox’ applets.' }),
        helm: z.string().optional().meta({ description: 'Renders charts where `helm` is not on the PATH.' }),
      })
      .optional()
      .meta({ description: 'In place of the images that Ichor’s own short-lived pods run.' }),
  })
  .meta({ title: 'Ichor cluster file', description: 'One Talos Linux cluster: the only file that a person edits.' });

export type DocumentInput = z.output<typeof documentSchema>;
export type FeatureInput = z.output<typeof feature>;
