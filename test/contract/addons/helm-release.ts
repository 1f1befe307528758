/** The life of a chart, which must be the same with the simulator's Helm and with the real ones. Each test continues from the one before. */
import { expect, test } from 'vitest';
import type { Helm } from '../../../src/addons/helm/port.ts';
import { changeRecord } from '../../../src/addons/helm/records.ts';
import { AddonInstaller } from '../../../src/addons/installer.ts';
import { recipesOf } from '../../../src/addons/recipes.ts';
import { simulatedAddons } from '../../../src/app/runs/addon-sources.ts';
import { withHelmMarks } from '../../../src/kubernetes/addons/claim.ts';
import { readHelmHistory } from '../../../src/kubernetes/helm-releases.ts';
import { map } from '../../../src/kubernetes/objects.ts';
import { addonOperator, testDigest, type AddonBench } from '../../support/addon-operator.ts';
import { loadSound, spoiled } from '../../support/cluster-file.ts';
import { writeImitatedRelease } from '../../support/imitated-release.ts';

export interface ChartBench extends Omit<AddonBench, 'sources'> {
  readonly helm: Helm;
  /** Has the chart `cilium` in the versions 1.19.0 and 1.20.5. */
  readonly repository: string;
  run<T>(task: Promise<T>): Promise<T>;
}

const { signal } = new AbortController();
const namespace = 'kube-system';
const AGENT = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace, name: 'cilium' };
const CONFIG = { apiVersion: 'v1', plural: 'configmaps', namespace, name: 'cilium-config' };
const RESTART = 'restart the Cilium pods affected by the changes';

export function chartTools(bench: ChartBench) {
  const { session, helm, repository, clock } = bench;
  const file = (values: object, version: string) =>
    loadSound(spoiled(['  vip:', `  cni: { cilium: ${JSON.stringify({ repository, version, values })} }\n  vip:`]));
  const operator = async (values: object, { version = '1.19.0', confirm = '' } = {}) =>
    addonOperator({ ...bench, sources: { helm } }, await file(values, version), [`${confirm}:addon/cni`]);
  type Wanted = Parameters<typeof operator>;
  const history = () => readHelmHistory(session.objects, { namespace, name: 'cilium' });
  const installer = new AddonInstaller({ ...simulatedAddons, helm }, clock, testDigest);

  return {
    operator,
    history,
    plan: async (...wanted: Wanted) => (await operator(...wanted)).plan(),
    apply: async (...wanted: Wanted) => (await operator(...wanted)).apply(),
    revision: async () => (await history()).at(-1)?.revision,
    template: async () => map((await session.objects.get(AGENT)) ?? {}, 'spec')['template'],
    mtu: async () => map((await session.objects.get(CONFIG)) ?? {}, 'data')['mtu'],
    imitate: async (values: object) => writeImitatedRelease(session, helm, recipesOf(await file(values, '1.19.0'))[0]),
    remove: () => installer.remove('cni', {}, { session, signal, report: () => undefined }),
  };
}

export function testReleaseLife(bench: ChartBench): void {
  const { session, helm, repository, run } = bench;
  const { operator, plan, apply, history, revision, template, mtu, imitate, remove } = chartTools(bench);
  const edit = (manager: string, data: object, labels = {}) =>
    session.objects.apply(
      CONFIG,
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: CONFIG.name, labels }, data },
      { manager, force: true },
    );
  const inOrder = (body: () => Promise<void>) => () => run(body());

  test(
    'a release of Ichor 0.2 stays as it is, and its next version is an ordinary Helm revision',
    inOrder(async () => {
      await imitate({ mtu: 1400 });
      const before = await template();
      await apply({ mtu: 1400 });

      expect([await plan({ mtu: 1400 }), await revision(), await template()]).toEqual([[], 1, before]);
      expect(await apply({}, { version: '1.20.5' })).toEqual(
        expect.arrayContaining(['update Cilium 1.19.0 → 1.20.5', 'Cilium: unset Helm value mtu']),
      );
      expect([await plan({}, { version: '1.20.5' }), await revision(), await mtu()]).toEqual([[], 2, undefined]);
    }),
  );

  test(
    'an upgrade keeps a claim and a Namespace that the chart has dropped, and deletes a ConfigMap',
    inOrder(async () => {
      const release = (await history()).at(-1) ?? expect.unreachable();
      const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
      const name = 'dropped';
      const dropped = [
        { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name, namespace }, spec },
        { apiVersion: 'v1', kind: 'Namespace', metadata: { name } },
        { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace } },
      ].map((object) => ({
        object,
        address: { apiVersion: 'v1', plural: `${object.kind.toLowerCase()}s`, ...object.metadata },
      }));
      for (const { object, address } of dropped)
        await session.objects.apply(address, withHelmMarks(object, release), { manager: 'helm', force: true });
      const manifest = [release.manifest, ...dropped.map(({ object }) => JSON.stringify(object))].join('\n---\n');
      await changeRecord(session.objects, release, { manifest }, signal);

      await apply({ mtu: 1300 }, { version: '1.20.5' });

      const found = await Promise.all(dropped.map(({ address }) => session.objects.get(address)));
      const kept = found.filter((live) => live !== undefined && live.metadata['deletionTimestamp'] === undefined);
      expect(kept.map((live) => live?.kind)).toEqual(['PersistentVolumeClaim', 'Namespace']);
    }),
  );

  test(
    'a removal leaves no release, and a new install has nothing left to do',
    inOrder(async () => {
      expect(await remove()).toMatchObject({ kind: 'removed' });
      expect([await history(), await template()]).toEqual([[], undefined]);
      expect(await apply({})).toEqual(['install Cilium']);
      expect(await plan({})).toEqual([]);
    }),
  );

  test(
    'a changed value restarts the pods that read it, also after a run that ended in between',
    inOrder(async () => {
      const before = await template();

      expect(await (await operator({ mtu: 1300 })).apply({ count: 1 })).toEqual([
        'update Cilium',
        'Cilium: set Helm value mtu',
        RESTART,
      ]);
      expect([await mtu(), await template()]).toEqual(['1300', before]);
      expect(await apply({ mtu: 1300 })).toEqual(['restart DaemonSet kube-system/cilium']);
      expect(await template()).not.toEqual(before);
      expect(await plan({ mtu: 1300 })).toEqual([]);
    }),
  );

  test(
    'a hand edit is named, blocks a change, and is undone only with the consent',
    inOrder(async () => {
      await edit('kubectl-edit', { mtu: '9000' });
      const message = 'ConfigMap kube-system/cilium-config: kubectl-edit has changed .data.mtu since Ichor applied it';

      expect(await plan({ mtu: 1300 })).toEqual([`addon-edited: ${message}`]);
      await expect(apply({ mtu: 1200 })).rejects.toMatchObject({ code: 'refused', message });
      await apply({ mtu: 1300 }, { confirm: 'overwrite' });
      expect([await plan({ mtu: 1300 }), await mtu(), await revision()]).toEqual([[], '1300', 2]);
    }),
  );

  test(
    'a deleted object comes back without a new revision',
    inOrder(async () => {
      await session.objects.remove(CONFIG, (await session.objects.get(CONFIG))?.metadata.uid ?? '');

      expect(await apply({ mtu: 1300 })).toContain('Cilium: restore ConfigMap kube-system/cilium-config');
      expect([await mtu(), await revision()]).toEqual(['1300', 2]);
    }),
  );

  test(
    'a revision that a killed run has left pending is finished',
    inOrder(async () => {
      for (const last of await history())
        await changeRecord(session.objects, last, { info: { status: 'pending-upgrade' } }, signal);

      expect(await apply({ mtu: 1300 })).toContain('Cilium: replace Helm revision 2 (pending-upgrade)');
      expect((await history()).at(-1)).toMatchObject({ revision: 3, status: 'deployed' });
    }),
  );

  test(
    "after a person's `helm upgrade` all of the release is theirs, until it is adopted",
    inOrder(async () => {
      const flags = [`--repo=${repository}`, '--version=1.20.5', `--namespace=${namespace}`, '--reset-values'];
      // With the chart's default capabilities the agents do not start on Talos.
      const values = { securityContext: { privileged: true } };
      const source = { kind: 'chart', chart: 'cilium', release: 'cilium', repository, namespace, values } as const;
      await helm({ args: ['upgrade', 'cilium', 'cilium', ...flags, '--values=-'], source }, session, signal);

      expect(await apply({ mtu: 1300 })).toContain(
        "addon-not-in-effect: Cilium 1.20.5 belongs to Helm (release kube-system/cilium), so the file's version and values have no effect (not in effect: version 1.19.0, Helm value mtu)",
      );
      expect(await revision()).toBe(4);
      expect(await apply({ mtu: 1300 }, { confirm: 'adopt' })).toContain('update Cilium 1.20.5 → 1.19.0');
      expect([await plan({ mtu: 1300 }), await mtu()]).toEqual([[], '1300']);
    }),
  );

  test(
    'Flux owns the whole release once it has taken one object, until it is adopted',
    inOrder(async () => {
      await edit('kustomize-controller', { mtu: '1500' }, { 'kustomize.toolkit.fluxcd.io/name': 'network' });

      expect(await apply({ mtu: 1200 })).toEqual([
        expect.stringContaining('belongs to Flux (Kustomization flux-system/network)'),
      ]);

      await apply({ mtu: 1200 }, { confirm: 'adopt' });
      expect([await plan({ mtu: 1200 }), await mtu()]).toEqual([[], '1200']);
    }),
  );
}
