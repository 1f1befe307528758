/** What `check` says of old and wrong patches on a patch release after the tables. */
import { expect, test } from 'vitest';
import { NEWEST, recommendedRelease } from '../../../src/catalog/versions.ts';
import { checked, document, verdict } from '../../support/checked.ts';
import { NEXT_KUBERNETES, NEXT_TALOS } from '../../support/next-release.ts';

const LATER_PATCH = `talos: v${NEWEST.minor}.40, kubernetes: v1.36.3`;
const ACCEPTED = 'accept: [{ rule: newer-than-ichor, reason: the node takes it }]';
const withPatch = (patch: string): string => `cp: { patches: [${patch}] }`;

test.each([
  ['a near miss', '{ machine: { sysctl: { vm.swappiness: "1" } } }'],
  ['a key in another case', '{ machine: { certsans: [a.test] } }'],
  ['a misspelt kind', document('SysctlConfg', 'params: { a: b }')],
  ['an old key in a new document', document('KubeletConfig', 'extraMounts: [{ destination: /var/a }]')],
  ['a broken rule', document('WatchdogTimerConfig', 'device: /dev/watchdog0, timeout: 1s')],
])('%s fails the check, unless it is accepted or the minor is unknown', async (_, patch) => {
  expect(await verdict(LATER_PATCH, withPatch(patch))).toEqual([expect.stringMatching(/^error /)]);
  expect(await verdict(LATER_PATCH, withPatch(patch), ACCEPTED)).toEqual([]);
  expect(await verdict(LATER_PATCH, 'talos: v1.99.0', withPatch(patch))).not.toContainEqual(
    expect.stringMatching(/^error/),
  );
});

test('a key that a patch release could have added stays a warning', async () => {
  const patch = document('KubeletConfig', 'quietHours: true');

  expect(await verdict(LATER_PATCH, withPatch(patch))).toEqual(['warning newer-than-ichor']);
});

test('the form that works is named for an old key', async () => {
  const findings = await checked(
    LATER_PATCH,
    withPatch(document('KubeletConfig', 'extraMounts: [{ destination: /var/a }]')),
  );

  expect(findings.map(({ hint }) => hint).join()).toContain('`machine.kubelet.extraMounts`');
});

const oidc = (more = ''): string =>
  `{ cluster: { apiServer: { extraArgs: { oidc-issuer-url: "https://id.test", oidc-client-id: k8s, oidc-ca-file: /var/oidc/ca.crt }${more} } } }`;

test('a setting that the conversion drops is reported at its line, and not for a worker', async () => {
  const dropped = (await checked(LATER_PATCH, `patches: [${oidc()}]`)).filter(
    ({ rule }) => rule === 'patch-setting-dropped',
  );

  expect(dropped).toMatchObject([{ severity: 'warning', node: 'cp', where: { file: 'cluster.yaml' } }]);
  expect(dropped[0]?.message).toMatch(
    /oidc-ca-file is dropped: .*certificateAuthority of the KubeAuthenticationConfig$/,
  );
});

test('a default that the conversion drops is no finding', async () => {
  const patch =
    '{ machine: { kubelet: { disableManifestsDirectory: true } }, cluster: { apiServer: { disablePodSecurityPolicy: true } } }';

  expect(await verdict(LATER_PATCH, withPatch(patch))).toEqual([]);
});

test('an argument needs a mount for its file', async () => {
  const mount = ', extraVolumes: [{ hostPath: /var/oidc, mountPath: /var/oidc }]';

  expect(await verdict(withPatch(oidc()))).toEqual(['warning argument-refused']);
  expect(await verdict(withPatch(oidc(mount)))).toEqual([]);
});

const INIT = `talos: ${recommendedRelease()}, kubernetes: v1.37.3`;
const gates = (list: string, component = 'apiServer'): string =>
  withPatch(`{ cluster: { ${component}: { extraArgs: { feature-gates: "${list}" } } } }`);

test.each([
  ['a misspelt gate', gates('HPAScaleToZer=true')],
  ['an invented gate in a list', gates('HPAScaleToZero=true, Teleport=false', 'scheduler')],
  ['a gate in a document', withPatch(document('KubeControllerManagerConfig', 'extraArgs: { feature-gates: A=true }'))],
  ['a gate in the kubelet’s config', withPatch(document('KubeletConfig', 'config: { featureGates: { A: true } }'))],
  ['a gate that 1.35 lacks', `kubernetes: v1.35.4, ${gates('ImageVolumeWithDigest=true')}`],
  ['a gate of a later minor', `kubernetes: v1.33.4, ${gates('ContainerRestartRules=true')}`],
])('%s fails the check, unless it is accepted', async (_, variation) => {
  expect(await verdict(INIT, variation)).toEqual(['error feature-gate-unknown']);
  expect(await verdict(INIT, variation, 'accept: [{ rule: feature-gate-unknown, reason: own build }]')).toEqual([]);
});

test.each([
  ['v1.37.3', 'AllBeta=true,kube:HPAScaleToZero=true,WatchListClient=true,', []],
  ['v1.36.3', 'HPAScaleToZero=true', []],
  ['v1.38.0', 'DRAPreemption=true', []],
  ['v1.32.3', 'Teleport=true', ['notice']],
  ['v1.32.3', 'HPAScaleToZer=true', ['warning']],
  [NEXT_KUBERNETES, 'HPAScaleToZero=true', ['warning']],
])('on Kubernetes %s, the gates %s are unchecked with %j', async (kubernetes, list, severities) => {
  const talos = { 'v1.32.3': 'v1.14.1', [NEXT_KUBERNETES]: NEXT_TALOS }[kubernetes] ?? 'v1.15.0';
  const findings = await checked(`talos: ${talos}, kubernetes: ${kubernetes}`, gates(list));

  expect(findings.filter(({ rule }) => rule === 'feature-gate-unknown')).toMatchObject(
    severities.map((severity) => ({ severity, message: expect.stringContaining('is unchecked') })),
  );
});

test('a gate that Kubernetes 1.38 has removed fails the check', async () => {
  const gate = gates('DynamicResourceAllocation=true');

  expect(await verdict('talos: v1.15.0, kubernetes: v1.37.3', gate)).toEqual([]);
  expect(await verdict('talos: v1.15.0, kubernetes: v1.38.0', gate)).toEqual(['error argument-refused']);
});

test('the kubelet’s key algorithms need Talos 1.15', async () => {
  const patch = withPatch(document('KubeletConfig', 'config: { serverCertificateKeyAlgorithm: ECDSA-P384 }'));

  expect(await verdict('talos: v1.14.9, kubernetes: v1.37.3', patch)).toEqual(['error argument-refused']);
  expect(await verdict('talos: v1.15.0, kubernetes: v1.38.0', patch)).toEqual([]);
});

test.each([
  ['cluster.etcd', '{ cluster: { etcd: { extraArgs: { election-timeout: "5000" } } } }'],
  ['EtcdMemberConfig', document('EtcdMemberConfig', 'extraArgs: { election-timeout: "5000" }')],
])('Talos 1.15 refuses %s on a worker', async (_, patch) => {
  expect(await verdict('talos: v1.15.0', `w: { patches: [${patch}] }`)).toContainEqual(
    expect.stringMatching(/^error /),
  );
  expect(await verdict('talos: v1.15.0', withPatch(patch))).toEqual([]);
});
