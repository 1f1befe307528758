/** A bootstrap chain with the real Helm on a real API server. Its charts have no pods. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import type { Helm } from '../../../src/addons/helm/port.ts';
import { wallClock } from '../../../src/base/system.ts';
import type { KubernetesSession } from '../../../src/kubernetes/port.ts';
import { loadConfigured } from '../../../src/render/configured.ts';
import { addonOperator } from '../../support/addon-operator.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';
import { SOUND } from '../../support/cluster-file.ts';

const SECRET = 'apiVersion: v1\nkind: Secret\nmetadata: { name: login }\nstringData: { token: one }';
const CHARTS = {
  operator: `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: kustomizations.kustomize.toolkit.fluxcd.io }
spec:
  group: kustomize.toolkit.fluxcd.io
  scope: Namespaced
  names: { kind: Kustomization, plural: kustomizations }
  versions:
    - { name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } } }`,
  flux: `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: root }
status: { conditions: [{ type: Ready, status: "False", message: fetching }] }
---
{ apiVersion: v1, kind: ConfigMap, metadata: { name: dashboard, namespace: absent } }
---
{ apiVersion: v1, kind: Namespace, metadata: { name: of-chart } }
---
{ apiVersion: v1, kind: ConfigMap, metadata: { name: inside, namespace: of-chart } }`,
};
const namespace = 'flux-system';
const ROOT = { apiVersion: 'kustomize.toolkit.fluxcd.io/v1', plural: 'kustomizations', namespace, name: 'root' };
const LOGIN = { apiVersion: 'v1', plural: 'secrets', namespace, name: 'login' };

export async function expectChainLife(session: KubernetesSession, helm: Helm): Promise<void> {
  const { objects } = session;
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const releases = Object.entries(CHARTS).map(([name, text]) => {
    mkdirSync(folder.path(`${name}/templates`), { recursive: true });
    writeFileSync(folder.path(`${name}/Chart.yaml`), `apiVersion: v2\nname: ${name}\nversion: 1.0.0`);
    writeFileSync(folder.path(`${name}/templates/all.yaml`), text);
    return { name, chart: folder.path(name) };
  });
  const operator = async (keys: object) => {
    const text = `${SOUND}\nbootstrap: ${JSON.stringify({ crds: releases.slice(0, 1), releases, ...keys })}`;
    const readFile = (path: string): string => (path === 'cluster.yaml' ? text : SECRET);
    const { cluster } = await loadConfigured({ path: 'cluster.yaml', readFile });
    if (cluster === undefined) throw new Error('the cluster file does not load');

    return addonOperator(
      { session, clock: wallClock, sources: { helm, readFile: async () => SECRET }, pauseMs: 100 },
      cluster,
    );
  };

  // The release takes over the CRD that `crds` has applied from the same chart.
  const first = await operator({ secrets: ['old.yaml'] });
  await first.apply({ count: 4 });
  expect(await first.plan()).toEqual(['connect Flux to Git']);

  const edited = await operator({ secrets: ['new.yaml'], namespaces: [{ name: namespace, labels: { a: 'b' } }] });
  await edited.apply({ count: 2 });
  expect(await objects.get({ apiVersion: 'v1', plural: 'namespaces', name: namespace })).toHaveProperty(
    'metadata.labels.a',
    'b',
  );

  const login = await objects.get(LOGIN);
  expect(Object.values(login?.metadata.annotations ?? {})).toEqual(['secrets-new']);

  await objects.merge(ROOT, { status: { lastAppliedRevision: 'a', conditions: [{ type: 'Ready', status: 'True' }] } });
  await edited.apply();
  await objects.remove(LOGIN, login?.metadata.uid ?? '');
  expect(await edited.plan()).toEqual([]);
}
