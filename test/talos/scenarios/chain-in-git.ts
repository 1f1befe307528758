/** What happens to the chain's releases once the real helm-controller has them. Each part goes on from the one before. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect } from 'vitest';
import { stringify } from 'yaml';
import type { GitRepository } from '../../support/git-repository.ts';
import { NEXT_COREDNS } from '../controllers/chain-charts.ts';
import { at, isReady, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';

const ECHO = 'kubernetes/apps/default/echo';
const COREDNS = 'kubernetes/apps/kube-system/coredns/helmrelease.yaml';
const RELEASES = '/apis/helm.toolkit.fluxcd.io/v2/helmreleases';
const FLUX_MS = 300_000;

/** A release that the chain lists and Git prunes, and a Kustomization that is suspended before its first sync. */
export const MORE_FILES = {
  [`${ECHO}/helmrelease.yaml`]: stringify({
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name: 'echo', namespace: 'default' },
    spec: { interval: '1h', upgrade: { timeout: '15s', remediation: { retries: 1 } }, values: { image: 'busybox' } },
  }),
  [`${ECHO}/ocirepository.yaml`]: stringify({
    apiVersion: 'source.toolkit.fluxcd.io/v1',
    metadata: { name: 'echo', namespace: 'default' },
    spec: { ref: { tag: '1.0.0' } },
  }),
  'kubernetes/flux/cluster/parked.yaml': stringify({
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: 'parked', namespace: 'flux-system' },
    spec: {
      sourceRef: { kind: 'GitRepository', name: 'flux-system' },
      path: './kubernetes/parked',
      interval: '10m',
      prune: true,
      suspend: true,
    },
  }),
};

/** Helm's revisions, such as `cilium.v1`. */
export async function revisions({ witness }: Lab): Promise<readonly string[]> {
  const names = listAt(await witness.get('/api/v1/secrets'), 'items').map((one) => at(one, 'metadata', 'name'));
  return names.flatMap((name) => /^sh\.helm\.release\.v1\.(.*)/.exec(String(name))?.[1] ?? []).toSorted();
}

/** Each release of the chain gets one more revision, and no pod is replaced. */
export async function expectHandOver(lab: Lab, commit: string): Promise<void> {
  const chain = listAt(lab.file, 'bootstrap', 'releases').map(String);
  await lab.eventually(async () => {
    const ready = [...(await releases(lab))].filter(([, release]) => isReady(release)).map(([name]) => name);
    expect(ready.toSorted()).toEqual([...chain, 'prometheus-operator-crds'].toSorted());
  }, FLUX_MS);
  const twice = chain.flatMap((name) => [`${name}.v1`, `${name}.v2`]);
  expect.soft(await revisions(lab)).toEqual([...twice, 'prometheus-operator-crds.v1'].toSorted());

  for (const kind of ['daemonsets', 'deployments'])
    for (const workload of listAt(await lab.witness.get(`/apis/apps/v1/${kind}`), 'items'))
      expect.soft(at(workload, 'metadata', 'generation'), String(at(workload, 'metadata', 'name'))).toBe(1);

  const status = await settledStatus(lab, commit);
  expect.soft(status).toMatch(/suspended.*parked/);
  const { text } = await lab.ichor('status --output json');
  for (const name of chain) expect.soft(text).toMatch(new RegExp(`"owner": ?"Flux \\(HelmRelease \\S+/${name}\\)"`));
  expect.soft((await lab.ichor('plan')).text).toContain('Nothing to do');
}

/** The suspended Kustomization does not hide the release, whose Ready condition speaks only of a good rollback. */
export async function expectFailingRelease(lab: Lab, server: GitRepository): Promise<void> {
  server.commit(edited(server, `${ECHO}/helmrelease.yaml`, 'image: busybox', 'image: busybox:absent'));
  await lab.eventually(async () => {
    const conditions = listAt((await releases(lab)).get('echo'), 'status', 'conditions');
    expect(conditions).toContainEqual(expect.objectContaining({ type: 'Stalled', status: 'True' }));
  }, FLUX_MS);
  for (const command of ['status', 'doctor'])
    expect.soft(unwrapped((await lab.start(command).ended).text)).toMatch(/default\/echo: Helm upgrade failed/);
}

/** Returns the commit that raises CoreDNS and removes echo. Ichor undoes neither, although its checkout lacks the commit. */
export async function expectBumpAndRemoval(lab: Lab, server: GitRepository): Promise<string> {
  rmSync(join(server.folder, ECHO), { recursive: true });
  const commit = server.commit(edited(server, COREDNS, /version: .*/, `version: ${NEXT_COREDNS}`));
  await lab.eventually(async () => {
    const now = await releases(lab);
    expect([await corednsChart(lab, 3), isReady(now.get('coredns')), now.has('echo')]).toEqual([
      NEXT_COREDNS,
      true,
      false,
    ]);
  }, FLUX_MS);
  const before = await revisions(lab);
  expect(before.filter((name) => name.startsWith('echo'))).toEqual([]);

  await settledStatus(lab, commit);
  const { events } = await lab.ichor('apply --yes');
  expect.soft(events.filter(({ kind }) => kind === 'step-started')).toEqual([]);
  expect(await revisions(lab)).toEqual(before);

  return commit;
}

/** The chart's version in Helm's own record of a revision. */
export async function corednsChart({ witness }: Lab, revision: number): Promise<unknown> {
  const secret = await witness.get(`/api/v1/namespaces/kube-system/secrets/sh.helm.release.v1.coredns.v${revision}`);
  const packed = Buffer.from(Buffer.from(String(at(secret, 'data', 'release')), 'base64').toString(), 'base64');
  return at(JSON.parse(gunzipSync(packed).toString()), 'chart', 'metadata', 'version');
}

export function unwrapped(text: string): string {
  return text.replaceAll(/\s+/g, ' ');
}

/** `status` names the commit, and has no complaint about Flux. */
async function settledStatus(lab: Lab, commit: string): Promise<string> {
  let text = '';
  await lab.eventually(async () => {
    text = unwrapped((await lab.ichor('status')).text);
    expect(text).toContain(commit.slice(0, 7));
    expect(text).not.toMatch(/not in sync/);
  });

  return text;
}

async function releases({ witness }: Lab): Promise<ReadonlyMap<string, unknown>> {
  const items = listAt(await witness.get(RELEASES), 'items');
  return new Map(items.map((release) => [String(at(release, 'metadata', 'name')), release]));
}

function edited(server: GitRepository, path: string, from: string | RegExp, to: string): Record<string, string> {
  return { [path]: `${server.git('show', `HEAD:${path}`).replace(from, to)}\n` };
}
