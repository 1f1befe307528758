/** What a rebuild checks before its wipe if the file has a CNI and `gitops`, but no `bootstrap`. */
import { beforeAll, expect, test } from 'vitest';
import { chartText } from '../../../../src/cli/terminal/plan-rows.ts';
import type { AddonSources } from '../../../../src/addons/sources.ts';
import { chartRows } from '../../../../src/app/views/plan-outcomes.ts';
import { IchorError } from '../../../../src/base/errors.ts';
import { systemDisksToken } from '../../../../src/lifecycle/core/consent/consent.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { chainWorld } from '../../../support/chain-repository.ts';
import type { OperatorWorld } from '../../../support/example-world.ts';
import { updateAs } from '../../../support/foreign-addons.ts';

type Row = readonly [said: string, keys: string, sources: Partial<AddonSources>];

const { signal } = new AbortController();
const REPOSITORY = 'repo: "https://git.example/ops", credentials: { username: git, password: { env: TOKEN } }';
const ARGO = `gitops: { argocd: { version: "9.0.4", ${REPOSITORY} } }`;
const FLUX = `gitops: { flux: { ${REPOSITORY} } }`;
const ROOT = { apiVersion: 'argoproj.io/v1alpha1', plural: 'applications', namespace: 'argocd', name: 'cluster' };

const failing = (code: IchorError['code'], message: string) => () => Promise.reject(new IchorError(code, message));
const helmSays = (message: string) => ({ template: failing('failed', message) });
const gitSays = (message: string) => ({ tryRepository: failing('unreachable', message) });
const NO_HELM = { template: failing('not-found', 'no helm') };
const OFFLINE = gitSays('Could not resolve host: git.example');
const PLAIN = { cni: 'cilium', hasTalosDns: true, addonSources: { readRepository: async () => undefined } };

let inside: OperatorWorld;
beforeAll(async () => {
  inside = await chainWorld(ARGO, PLAIN);
  await inside.apply();
}, 300_000);

function open(keys: string, sources: Partial<AddonSources>): Promise<OperatorWorld> {
  const addonSources = { ...PLAIN.addonSources, ...sources };
  return chainWorld(keys, { ...PLAIN, inside, addonSources, confirmed: [systemDisksToken('home')] });
}

async function dryRun(keys: string, sources: Partial<AddonSources> = {}) {
  const world = await open(keys, sources);
  const previewed = await world.using((opened) => opened.preview(operations.rebuildAll(), signal));
  const { findings, consents = [] } = previewed.plan;

  return {
    charts: chartRows({ ...previewed, cluster: world.cluster }).map(chartText),
    warnings: findings.filter(({ rule }) => /^(rebuild|bootstrap)-/.test(rule)).map(({ message }) => message),
    isStopped: findings.some(({ stops }) => stops) || consents.some(({ subject }) => subject === 'bootstrap-check'),
  };
}

test('the plan names each version, and a sound file gets no warning', async () => {
  expect(await dryRun(ARGO, { tryRepository: async () => undefined })).toEqual({
    charts: [expect.stringMatching(/^from Ichor's defaults: Cilium \d/), 'from the cluster file: Argo CD 9.0.4'],
    warnings: [],
    isStopped: false,
  });
});

test.each<Row>([
  ['Argo CD cannot be installed', ARGO, helmSays('version "9.0.4" not found in https://charts.example repository')],
  ['Cilium cannot be installed', '', helmSays('charts.example/cilium:1.20.99: not found')],
  ['9.0.4 was not found', ARGO, { ...NO_HELM, lacksVersion: async (_, version) => version === '9.0.4' }],
  ['Flux cannot be installed', FLUX, { readFile: failing('not-found', 'https://flux.example/a.yaml answered 404') }],
  ['Authentication failed', ARGO, gitSays("fatal: Authentication failed for 'https://git.example/ops/'")],
  ['Permission denied', FLUX, gitSays('git@git.example: Permission denied (publickey).')],
  ['403: denied', ARGO, helmSays('response status code 403: denied: requested access to the resource is denied')],
  ['not granted', FLUX, gitSays('returned error: 403 (remote: Write access to repository not granted.)')],
  ['could not be found', FLUX, gitSays('remote: ERROR: The project you were looking for could not be found')],
  ['remote ref main', FLUX, gitSays("fatal: couldn't find remote ref main")],
  ['TOKEN is not set', ARGO, { secret: failing('secret-unavailable', 'TOKEN is not set') }],
  ['Authentication', `${ARGO}\nbootstrap: { namespaces: [{ name: a }] }`, gitSays('Authentication failed')],
])('a definite answer stops the wipe: %s', async (said, keys, sources) => {
  const world = await open(keys, sources);
  const before = world.changes();

  const result = await world.using((opened) => opened.run(operations.rebuildAll(), {}, signal));

  expect(result).toMatchObject({ exit: 4, message: expect.stringContaining(said) });
  expect(world.changes()).toEqual(before);
});

test.each<Row>([
  ['Argo CD could not be checked: there is no `helm`', ARGO, { ...NO_HELM, lacksVersion: async () => false }],
  ['there is no `helm`', ARGO, { ...NO_HELM, lacksVersion: failing('failed', 'it answered with HTTP status 401') }],
  ['Cilium could not be checked', ARGO, helmSays('dial tcp: i/o timeout')],
  ['Flux could not be checked', FLUX, { readFile: failing('not-found', 'https://flux.example/a.yaml answered 503') }],
  ['access to Git could not be checked', ARGO, OFFLINE],
  ['ephemeral', ARGO.replace('env: TOKEN', 'exec: [mint], ephemeral: true'), gitSays('Authentication failed')],
  ['gets Argo CD 9.0.3, but 9.0.4 runs now', ARGO.replace('9.0.4', '9.0.3'), {}],
])('anything else is a warning: %s', async (said, keys, sources) => {
  const { warnings, isStopped } = await dryRun(keys, sources);

  expect(warnings).toContainEqual(expect.stringContaining(said));
  expect(isStopped).toBe(false);
});

test("if this computer cannot ask the server, the cluster's refusal counts, but only for the same login", async () => {
  updateAs(inside, 'test', ROOT, { metadata: { annotations: { 'simulated/revoked': 'true' } } });

  expect(await dryRun(ARGO, OFFLINE)).toMatchObject({ isStopped: true });
  expect(await dryRun(ARGO, { ...OFFLINE, secret: async () => 'renewed' })).toMatchObject({ isStopped: false });
});
