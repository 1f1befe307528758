import { describe, expect, test } from 'vitest';
import { SOUND, load, spoiled } from '../../../test/support/cluster-file.ts';
import { lint, lintWith, rules, type Edit } from '../../../test/support/linted.ts';
import { NEXT_KUBERNETES, NEXT_TALOS } from '../../../test/support/next-release.ts';

const W1 = 'w-1: { role: worker';

describe('Kubernetes component arguments', () => {
  test.each([
    ['machine: { kubelet: { extraArgs: { config: /x } } }', 'Talos manages it'],
    ['machine: { kubelet: { extraArgs: { pod-infra-container-image: x } } }', 'Kubernetes 1.35'],
    ['machine: { kubelet: { extraArgs: { --v: "4" } } }', 'without dashes'],
    ['machine: { kubelet: { extraArgs: { feature-gates: "AllBeta=true,AppArmor=true" } } }', 'AppArmor'],
    ['machine: { kubelet: { extraConfig: { featureGates: { CPUManager: true } } } }', 'CPUManager'],
    ['machine: { kubelet: { extraArgs: { node-labels: "a=b,node-role.kubernetes.io/x=" } } }', 'may not set it'],
    [
      'machine: { kubelet: { extraArgs: { node-labels: "!node.kubernetes.io/exclude-from-external-load-balancers" } } }',
      '{$patch: delete}',
    ],
    ['machine: { kubelet: { extraConfig: { maxpods: 200 } } }', 'the closest is `maxPods`'],
    ['machine: { kubelet: { extraConfig: { maxPods: "200" } } }', 'the value must be a number, but is "200"'],
    ['machine: { kubelet: { extraConfig: { systemReserved: { cpu: 1 } } } }', 'must be a map of strings'],
    ['machine: { kubelet: { extraConfig: { shutdownGracePeriod: 60 } } }', 'a duration such as 30s'],
    ['machine: { kubelet: { extraConfig: { defaultPodSysctls: { a: b } } } }', 'Talos 1.14 or later'],
    ['cluster: { apiServer: { extraArgs: { etcd-servers: x } } }', 'Talos manages it'],
    ['cluster: { apiServer: { extraArgs: { feature-gates: "KMSv2=true" } } }', 'KMSv2'],
    [
      'cluster: { apiServer: { extraArgs: { runtime-config: "api/beta=true,networking.k8s.io/v1alpha1=false" } } }',
      'networking.k8s.io/v1alpha1 in `runtime-config`: Kubernetes 1.34',
    ],
  ])('%s is an error, because the component would not start', async (patch, why) => {
    const findings = await lintWith(`patches:\n  - ${patch}\n`);

    expect(rules(findings)).toEqual(['error argument-refused']);
    expect(findings[0]).toMatchObject({ message: expect.stringContaining(why), where: { line: 16 } });
  });

  test('an unknown argument is an error, or a warning if the Kubernetes version is newer than Ichor knows', async () => {
    const misspelt = 'patches:\n  - cluster: { apiServer: { extraArgs: { oidc-isuer-url: x } } }\n';
    const newer = await load(spoiled(['v1.36.3', NEXT_KUBERNETES], ['v1.13.9', NEXT_TALOS]) + misspelt);

    expect(newer.findings.filter(({ rule }) => rule === 'argument-refused')).toMatchObject([
      { severity: 'warning', message: expect.stringContaining('the closest is `oidc-issuer-url`') },
    ]);
    expect(rules(await lintWith(misspelt))).toEqual(['error argument-refused']);
  });

  test('valid arguments give no findings', async () => {
    const fine =
      'patches:\n  - machine: { kubelet: { extraArgs: { rotate-server-certificates: true, feature-gates: UserNamespacesSupport=true, node-labels: "a=b,node.kubernetes.io/x=,topology.kubernetes.io/zone=a" } } }\n    cluster: { apiServer: { extraArgs: { oidc-issuer-url: "https://a.example" } }, scheduler: { extraArgs: { bind-address: 0.0.0.0 } } }\n';

    expect(await lintWith(fine)).toEqual([]);
  });
});

describe('registries', () => {
  test('IMG-2 TLS settings for a plain HTTP mirror are an error, because Talos could not pull from it', async () => {
    const registries = (url: string): string =>
      `patches:\n  - machine: { registries: { mirrors: { ghcr.io: { endpoints: ["${url}"] } }, config: { "m.lan:5000": { tls: { insecureSkipVerify: true } } } } }\n`;

    expect(rules(await lintWith(registries('http://m.lan:5000')))).toEqual(['error registry-tls-over-http']);
    expect(await lintWith(registries('https://m.lan:5000'))).toEqual([]);
  });

  test.each([
    ['mirrors: { "https://ghcr.io": { endpoints: ["https://m.lan"] } }', '`ghcr.io`'],
    ['mirrors: { registry-1.docker.io: { endpoints: ["https://m.lan"] } }', '`docker.io`'],
    ['config: { hub.docker.com: { auth: { username: a, password: "${P}" } } }', '`registry-1.docker.io`'],
    [
      'mirrors: { docker.io: { endpoints: ["https://m.lan:5000"] } }, config: { m.lan: { tls: { insecureSkipVerify: true } } }',
      '`m.lan:5000`',
    ],
  ])('%s can never match', async (registries, right) => {
    const findings = await lintWith(`patches:\n  - machine: { registries: { ${registries} } }\n`);

    const found = findings.filter(({ rule }) => rule === 'registry-never-matches');
    expect(found).toMatchObject([{ severity: 'warning', hint: expect.stringContaining(right), where: { line: 16 } }]);
  });

  test.each([
    ['http://m.lan:5000', true, ['mirror-without-api-path']],
    ['http://m.lan:5000/v2/hub', true, []],
    ['http://m.lan:5000', false, []],
  ])('the mirror %s with overridePath: %s gives %j', async (url, overridePath, rules) => {
    const mirror = `{ docker.io: { endpoints: ["${url}"], overridePath: ${overridePath} } }`;
    const findings = await lintWith(`patches:\n  - machine: { registries: { mirrors: ${mirror} } }\n`);

    expect(findings.map(({ rule }) => rule)).toEqual(rules);
  });

  test('registry names that Talos looks up give no findings, in fields or in documents', async () => {
    const fine = `patches:
  - machine: { registries: { mirrors: { docker.io: { endpoints: ["https://m.lan:5000"] }, "*": { endpoints: ["https://m.lan:5000"] } } } }
  - { apiVersion: v1alpha1, kind: RegistryTLSConfig, name: "m.lan:5000", insecureSkipVerify: true }
`;
    expect(await lintWith(fine)).toEqual([]);
  });
});

test('the same patch at two levels is a warning, because its list items are duplicated', async () => {
  const patch = 'machine: { network: { interfaces: [{ interface: enp9s0, dhcp: true }] } }';
  const twice: Edit = [W1, `w-1: { patches: [{ ${patch} }], role: worker`];
  const findings = (await load(`${SOUND.replace(...twice)}patches:\n  - ${patch}\n`)).findings;

  expect(rules(findings)).toContain('warning patch-repeated');
});

test('fetching the machine config over plain HTTP is a warning, but HTTPS is fine', async () => {
  const from = (url: string): Edit => [W1, `w-1: { image: { kernelArgs: ["talos.config=${url}"] }, role: worker`];

  expect(rules(await lint(from('http://10.0.4.9/w-1.yaml')))).toContain('warning config-over-http');
  expect(rules(await lint(from('https://10.0.4.9/w-1.yaml')))).not.toContain('warning config-over-http');
});

test('a class or node that drops inherited kernel arguments or extensions gets a hint to use `key+`', async () => {
  const cluster = 'image: { kernelArgs: [a=1, b=2], extensions: [iscsi-tools] }\n';
  const node = (image: string): string => `${SOUND.replace(W1, `w-1: { image: { ${image} }, role: worker`)}${cluster}`;

  const [finding] = (await load(node('kernelArgs: [b=2, c=3]'))).findings.filter(
    ({ rule }) => rule === 'list-replaced',
  );
  expect(finding).toMatchObject({
    message: expect.stringContaining('a=1 is lost'),
    hint: expect.stringContaining('`kernelArgs+`'),
    where: { line: 14 },
  });
  for (const kept of ['kernelArgs+: [c=3]', 'kernelArgs: [a=1, b=2, c=3]', 'kernelArgs: []'])
    expect(rules((await load(node(kept))).findings)).not.toContain('warning list-replaced');
});
