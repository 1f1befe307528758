import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { migrateConfig } from './migrate.ts';

const WHOLE = `machine:
  type: controlplane
  token: a.b
  nodeLabels: { rack: r1 }
cluster:
  network: { podSubnets: [10.244.0.0/16], serviceSubnets: [10.96.0.0/12] }
  apiServer: { image: "registry.k8s.io/kube-apiserver:v1.36.3" }
  discovery: { enabled: false }
`;

test('a full config gets explicit documents for its implied defaults: Flannel, the taint and anonymous authentication', () => {
  const { text } = migrateConfig(WHOLE, { from: '1.13', to: '1.14' });
  const documents = parseAllDocuments(text).map((document) => document.toJS());
  const documentOf = (kind: string) => documents.find((document) => document.kind === kind);

  expect(documentOf('KubeFlannelCNIConfig')).toMatchObject({ backendType: 'vxlan' });
  expect(documentOf('KubeNodeConfig')).toMatchObject({
    labels: { rack: 'r1', 'node-role.kubernetes.io/control-plane': '' },
    taints: { 'node-role.kubernetes.io/control-plane': 'NoSchedule' },
  });
  expect(documentOf('KubeAuthenticationConfig').configuration.anonymous.enabled).toBe(true);
  expect(text).not.toContain('$patch');
});

test('a full config with no CNI and with schedulable control planes gets neither Flannel nor the taint', () => {
  const open = WHOLE.replace('cluster:', 'cluster:\n  allowSchedulingOnControlPlanes: true').replace(
    '{ pod',
    '{ cni: { name: none }, pod',
  );

  const { text } = migrateConfig(open, { from: '1.13', to: '1.14' });

  expect(text).not.toMatch(/KubeFlannelCNIConfig|NoSchedule|\$patch/);
});
