/** The schema of `bootstrap`: what a new cluster gets before its GitOps tool can sync. */
import * as z from 'zod';
import { chartValues, dnsLabel, stringMap } from './scalars.ts';

const namespace = z.union(
  [dnsLabel, z.strictObject({ name: dnsLabel, labels: stringMap.optional() })],
  'expected the name of a namespace, or {name: …, labels: …}',
);

const secret = z.union(
  [z.string(), z.strictObject({ file: z.string(), namespace: dnsLabel.optional() })],
  'expected the path of a file, or {file: …, namespace: …}',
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
