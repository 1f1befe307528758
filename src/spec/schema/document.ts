/** The schema of the whole cluster file. `json-schema.ts` generates the JSON Schema for editors from it. */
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
import { bootstrap } from './bootstrap.ts';

const endpoint = z.union(
  [
    z.string(),
    z.strictObject({
      url: z.string(),
      outside: z.string().optional(),
    }),
  ],
  'expected https://HOST:6443, or {url: …, outside: "what answers there"}',
);

const addonVersion = z.string('expected text: put the version in quotes').optional();
const values = chartValues.optional();
const manifests = z.array(z.string()).min(1);
const mirror = { chart: z.string().optional(), repository: z.string().optional() };

const cni = z.union(
  [
    z.enum(['flannel', 'none', 'cilium', 'calico']),
    z.strictObject({ urls: z.array(z.string()).min(1) }),
    z.strictObject({
      cilium: z.strictObject({
        version: addonVersion,
        ...mirror,
        values,
      }),
    }),
    z.strictObject({
      calico: z.strictObject({
        version: addonVersion,
        values,
        manifests: manifests.optional(),
      }),
    }),
    z.strictObject({
      chart: z.strictObject({
        name: z.string(),
        repository: z.string().optional(),
        version: z.string('expected text: put the version in quotes').optional(),
        release: dnsLabel.optional(),
        namespace: dnsLabel.optional(),
        values,
      }),
    }),
    z.strictObject({ manifests }),
  ],
  'expected flannel, cilium, calico, none, or a map with one of cilium, calico, chart, manifests, urls',
);

const network = z
  .strictObject({
    subnet: cidr.optional(),
    gateway: ip.optional(),
    nameservers: z.array(ip).optional(),
    timeservers: names.optional(),
    searchDomains: names.optional(),
    vip: ip.optional(),
    pods: oneOrMore(cidr, 'expected a network such as 10.244.0.0/16, or two of them').optional(),
    services: oneOrMore(cidr, 'expected a network such as 10.96.0.0/12, or two of them').optional(),
    domain: z.string().optional(),
    cni: cni.optional(),
    kubeProxy: z.boolean('expected true or false').optional(),
    discovery: z.boolean('expected true or false').optional(),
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
        nodes: z.array(hostname).optional(),
        ...sharedOptions,
      }),
    ],
    'expected true, or a map of options',
  )
  .meta({ id: 'feature' });

const credentials = z.strictObject({
  username: z.string().optional(),
  password: secretReference.optional(),
  sshKey: secretReference.optional(),
  knownHosts: z.string().optional(),
});
const repository = {
  repo: z.string().optional(),
  path: z.string().optional(),
  credentials: credentials.optional(),
  checkout: z.string().optional(),
};

/** Helm allows 53 characters. The chart's Services are named after the release, and must begin with a letter. */
export const helmReleaseName = z
  .string('expected a name of lower-case letters, digits and -')
  .regex(
    /^[a-z]([a-z0-9-]{0,51}[a-z0-9])?$/,
    'expected a name of lower-case letters, digits and -, at most 53 characters long, beginning with a letter and not ending with -',
  );

const argocd = z.strictObject({
  version: addonVersion,
  ...repository,
  revision: z.string().optional(),
  recurse: z.boolean().optional(),
  release: helmReleaseName.optional(),
  ...mirror,
  manifests: manifests.optional(),
  values,
  labels: z.record(z.string(), z.string()).optional(),
  annotations: stringMap.optional(),
  pullSecrets: z
    .record(dnsLabel, z.strictObject({ registry: z.string(), username: z.string(), password: secretReference }))
    .optional(),
});

const flux = z.strictObject({
  version: addonVersion,
  ...repository,
  revision: z.string().optional(),
  ageKey: secretReference.optional(),
  manifests: manifests.optional(),
});

const program = z.array(z.string()).min(1);
const gateCommands = {
  before: program.optional(),
  after: program.optional(),
};
const NO_API_VERSION = 'expected an API version, such as volsync.backube/v1alpha1';
const NO_CONDITION = 'expected a condition, such as Ready, Synchronizing=False or status.phase!=InProgress';
const objectGate = z.strictObject({
  apiVersion: z.string(NO_API_VERSION).regex(/^([a-z0-9][a-z0-9.-]*\/)?v\d[a-z0-9]*$/, NO_API_VERSION),
  kind: z.string('expected a kind, such as ReplicationSource').min(1),
  namespace: dnsLabel.optional(),
  name: z.string().min(1).optional(),
  labels: z.record(z.string(), z.string()).optional(),
  condition: z
    .string(NO_CONDITION)
    .regex(/^(status(\.[\w-]+)+!?=[^=\s].*|(?!status\.)\w[\w./-]*(!?=([Tt]rue|[Ff]alse|[Uu]nknown))?)$/, NO_CONDITION),
});
const NO_GATE =
  'expected { http: URL }, { command: [PROGRAM, …] }, { object: { apiVersion, kind, condition } }, or { before: [PROGRAM, …], after: [PROGRAM, …] }';
const gate = z.union(
  [
    z.strictObject({ http: z.url({ protocol: /^https?$/ }), ...gateCommands }),
    z.strictObject({ command: program, ...gateCommands }),
    z.strictObject({ object: objectGate, ...gateCommands }),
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
    ichor: z.literal(1, 'expected 1, without quotes: the only format that this version of Ichor reads'),
    extends: oneOrMore(z.string(), 'expected the path of a base file, or a list of them').optional(),
    name: dnsLabel,
    endpoint,
    talos: version,
    kubernetes: version,
    secrets: z.string().optional(),
    network: network.optional(),
    scheduling: z.boolean('expected true or false').optional(),
    accept: z.array(acceptance, 'expected a list of {rule: …, reason: …}').optional(),
    limits: limits.optional(),
    gates: z.record(dnsLabel, gate).optional(),
    ...machineShape,
    classes: z.record(z.string(), classSchema).optional(),
    nodes: z.record(hostname, nodeSchema),
    features: z.record(z.string(), feature).optional(),
    variables: z
      .record(z.string().regex(/^[A-Za-z_]\w*$/, 'expected a name of letters, digits and _'), secretReference)
      .optional(),
    literal: z.array(z.string('expected text: put it in quotes')).optional(),
    bootstrap: bootstrap.optional(),
    gitops: z.strictObject({ argocd: argocd.optional(), flux: flux.optional() }).optional(),
    keep: z
      .strictObject({
        secrets: z
          .array(z.string().regex(/^[^/]+\/[^/]+$/, 'expected NAMESPACE/NAME'))
          .min(1, 'expected at least one Secret'),
        file: z.string().optional(),
      })
      .optional(),
    backup: backup.optional(),
    chartLogins: z
      .record(
        z.string().regex(/^[a-z\d.:[\]-]+$/, 'expected a host in lower case, with its port if the URL has one'),
        z.strictObject({ username: z.string().min(1), password: secretReference }),
      )
      .optional(),
    podImages: z
      .strictObject({
        test: z.string().optional(),
        helm: z.string().optional(),
      })
      .optional(),
  })
  .meta({ title: 'Ichor cluster file', description: 'One Talos Linux cluster: the only file that a person edits.' });

export type DocumentInput = z.output<typeof documentSchema>;
export type FeatureInput = z.output<typeof feature>;
