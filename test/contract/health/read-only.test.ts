/** `status` and `doctor` with an os:reader talosconfig and a kubeconfig of the access guide's role. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { systemRandom } from '../../../src/base/system.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { resultsOf } from '../../../src/health/judge.ts';
import { kubernetesIdentity } from '../../../src/secrets/client-identity.ts';
import { READER_GROUP, READER_ROLE } from '../../support/reader-access.ts';
import { openAsReader, READER } from '../../support/reader-folder.ts';
import { plainSetup } from '../../support/talosconfig-folder.ts';

const PLAIN = plainSetup('v1.14.1');
const gapsIn = (text: string) => text.match(/(?<=these credentials may not read: ).*/g) ?? [];

test("the guide's role only reads, and reaches neither Secrets nor subresources", () => {
  for (const { apiGroups, resources, verbs } of READER_ROLE.rules) {
    expect(verbs).toEqual(['get', 'list']);
    expect([...apiGroups, ...resources].filter((name) => /[*/]|^secrets$/.test(name))).toEqual([]);
  }
});

test.each([
  ['v1.11.6', []],
  ['v1.14.1', []],
  ['v1.15.0', ["the objects of Talos's manifests"]],
])('Talos %s is healthy, and each gap is listed once', async (talos, gaps) => {
  const { read, token } = await openAsReader(plainSetup(talos));

  const status = await read('status');
  const doctor = await read('doctor');

  expect(status.text).toContain('healthy, 4 of 4 nodes');
  expect(doctor.text).toContain('no problem found on 4 nodes');
  expect([status.code, doctor.code]).toEqual([0, 0]);
  expect(gapsIn(status.text)).toEqual(gaps);
  expect(gapsIn(doctor.text)).toEqual([['admission', 'permissions', 'the health of the kubelets', ...gaps].join('; ')]);

  for (const { text } of [status, doctor]) {
    expect(text.match(/these need the role os:admin/g)).toHaveLength(1);
    expect(text).not.toContain('not permitted');
    expect(text).not.toContain(token);
  }
});

test('what was not checked is never good', async () => {
  const { read, folder } = await openAsReader(PLAIN);

  await read('doctor --report report.json');
  const { notChecked } = JSON.parse((await read('status --output json')).text);

  const evidence = JSON.parse(readFileSync(join(folder, 'report.json'), 'utf8'));
  const results = resultsOf({ evidence, causes: diagnose(evidence) });
  const stateOf = (rule: string) => results.find(({ id }) => id === rule)?.state;
  expect(['config-staged', 'forwarding-off', 'kubelet-unreachable', 'node-down'].map(stateOf)).toEqual([
    'unknown',
    'unknown',
    'unknown',
    'good',
  ]);
  expect(notChecked).toContain('certificate-expires');
});

test.each([
  ['nothing', [], /the Nodes, which all other/],
  ['only Nodes', [{ apiGroups: [''], resources: ['nodes'], verbs: ['list'] }], /the check "CoreDNS"/],
])('a role that reads %s changes no exit code, and hides no dead control plane', async (_, rules, gap) => {
  const { read, simulation, wait } = await openAsReader(PLAIN, { ...READER_ROLE, rules });

  for (const command of ['status', 'doctor']) {
    const { code, text } = await read(command);
    expect(code, text).toBe(0);
    expect(gapsIn(text)).toEqual([expect.stringMatching(gap)]);
  }

  simulation.power('m2', 'off');
  await wait(120_000);
  expect(await read('status')).toEqual({ code: 3, text: expect.stringContaining('[node-down]') });
});

test('with full credentials, a 403 stays a failed read', async () => {
  const { ask, simulation } = await openAsReader(PLAIN);
  const fault = { kind: 'refused', code: 'PermissionDenied', message: 'forbidden' } as const;
  simulation.faults.add({ method: 'GET /apis/apps/v1/daemonsets', fault });

  expect(await ask('status')).toEqual({ code: 5, text: expect.stringContaining('health unknown') });
});

test('a token or a certificate works, inline or from a file, and also beside an admin talosconfig', async () => {
  const { read, run, bundle, token, writeFile, writeKubeconfig } = await openAsReader(PLAIN);
  const subject = { commonName: 'kim', organization: [READER_GROUP] };
  const { certPem, keyPem } = await kubernetesIdentity(bundle, { now: new Date(), random: systemRandom, ...subject });
  for (const [name, text] of Object.entries({ token: `${token}\n`, crt: certPem, key: keyPem })) writeFile(name, text);

  for (const user of [
    { tokenFile: 'token' },
    { 'client-certificate': 'crt', 'client-key': 'key' },
    { 'client-certificate-data': btoa(certPem), 'client-key-data': btoa(keyPem) },
  ]) {
    writeKubeconfig(user);
    const { code, text } = await read('status');
    expect([code, gapsIn(text)], text).toEqual([0, []]);
  }

  const mixed = await run('doctor --talosconfig talosconfig --kubeconfig kubeconfig');
  expect([mixed.code, gapsIn(mixed.text).length]).toEqual([0, 1]);
  expect(mixed.text).not.toContain('these need the role os:admin');
});

test('credentials that cannot work are an error with its reason', async () => {
  const { read, run, token, writeKubeconfig } = await openAsReader(PLAIN);
  const failure = async (user: object) => {
    writeKubeconfig(user);
    const { code, text } = await read('status');
    return `${code} ${text}`;
  };

  expect(await failure({ exec: { command: 'login' } })).toMatch(/^1 .*only a credential plugin[^]*does not run/);
  expect(await failure({ tokenFile: 'missing' })).toMatch(/^1 .*missing/);
  expect(await failure({ token: 'two words' })).toMatch(/^1 .*its token/);
  expect(await failure({ 'client-certificate-data': btoa('x'), 'client-key-data': btoa('y') })).toMatch(
    /^1 .*do not belong/,
  );
  expect(await failure({ token: `${token.slice(0, -8)}AAAAAAAA` })).toMatch(/^3 [^]*does not accept the kubeconfig/);
  expect((await run('status --kubeconfig kubeconfig')).text).toContain('no effect without --talosconfig');
  expect((await run(`doctor --probe ${READER}`)).text).toContain('--probe creates pods');
});
