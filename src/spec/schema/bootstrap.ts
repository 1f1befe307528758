/** The schema of `bootstrap`: what a new cluster gets before its GitOps tool can sync. */
import * as z from 'zod';
import { chartValues, dnsLabel, secretReference, stringMap } from './scalars.ts';

const namespace = z.union(
  [dnsLabel, z.strictObject({ name: dnsLabel, labels: stringMap.optional() })],
  'expected the name of a namespace, or {name: …, labels: …}',
);

const secret = z.union(
  [
    z.string(),
    z.strictObject({ file: z.string(), namespace: dnsLabel.optional() }),
    z.strictObject({ name: dnsLabel, namespace: dnsLabel.optional(), data: z.record(z.string(), secretReference) }),
  ],
  'expected the path of a file, {file: …, namespace: …}, or {name: …, data: {KEY: {exec: […]}}} with any reference',
);

const chart = {
  name: dnsLabel,
  namespace: dnsLabel.optional(),
  chart: z.string().optional(),
  repository: z.string().optional(),
  version: z.string('expected text: put the version in quotes').optional(),
  values: chartValues.optional(),
};

const helmfile = { helmfile: z.string() };

const crds = z.union(
  [dnsLabel, z.strictObject({ ...chart, manifests: z.array(z.string()).min(1).optional() }), z.strictObject(helmfile)],
  'expected a name in Git, {name: …, chart: …}, {name: …, manifests: […]} or {helmfile: PATH}',
);

const release = z.union(
  [
    dnsLabel,
    z.strictObject({ ...chart, provides: z.enum(['cni', 'flux', 'argocd', 'nothing']).optional() }),
    z.strictObject(helmfile),
  ],
  'expected a name in Git, {name: …, chart: …} or {helmfile: PATH}',
);

export const bootstrap = z.strictObject({
  namespaces: z.array(namespace).optional(),
  secrets: z.array(secret).optional(),
  crds: z.array(crds).optional(),
  releases: z.array(release).optional(),
});

export type BootstrapInput = z.output<typeof bootstrap>;
