/** On Talos 1.14 one line of a patch can turn the others into documents. A running node keeps them as it has them. */
import { expect, test } from 'vitest';
import { wantedImages } from '../../src/images/node-image.ts';
import { createDigest } from '../../src/observe/machine-config/digest.ts';
import { renderAll } from '../../src/observe/machine-config/render-nodes.ts';
import { recompareConfigs } from '../../src/observe/observer/offline.ts';
import { isEmpty } from '../../src/lifecycle/core/plan/plan.ts';
import { planCluster } from '../../src/lifecycle/apply/planner.ts';
import { wantedConfigs } from '../../src/app/runs/session.ts';
import { once } from '../../src/base/once.ts';
import { broughtUp, edited, FILE, line, patched } from '../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../support/example-world.ts';
import { withoutPrecautions } from '../../src/lifecycle/core/plan/plan.ts';

const withPatch = (fields: string): string =>
  `${FILE.replace('v1.12.11', 'v1.14.1').replace('v1.33.6', 'v1.36.3')}patches: [{ machine: { ${fields} } }]\n`;
const PLAIN = 'env: { A: b }, sysctls: { vm.swappiness: "1" }';
const LABELLED = `${PLAIN}, nodeLabels: { a: b }`;
const plain = once(() => broughtUp(withPatch(PLAIN)));

test.each([
  ['added', plain, LABELLED],
  ['taken out', once(() => broughtUp(withPatch(LABELLED))), PLAIN],
])(
  'a label that is %s beside machine.env needs no reboot, and later edits are still followed',
  async (_, before, after) => {
    const run = await edited(withPatch(after), {}, before);

    const { plan } = await run.plan();

    expect(plan.differences).toEqual([]);
    expect(plan.steps.map(({ impact, args }) => [impact, String(args['changes'])])).toEqual([
      ['live', expect.not.stringMatching(/env|sysctl/i)],
      ['live', expect.not.stringMatching(/env|sysctl/i)],
    ]);
    expect(await run.apply()).toMatchObject({ exit: 0 });

    const later = await operatorWorld(
      { text: withPatch(after.replace('vm.swappiness', 'vm.max_map_count')) },
      { inside: run },
    );
    const [step] = (await later.plan()).plan.steps;
    expect(String(step?.args['changes'])).toMatch(/^(?=.*without .*vm\.swappiness)(?=.*vm\.max_map_count = 1)/);
    expect(await later.apply()).toMatchObject({ exit: 0 });
  },
);

test('a refused downgrade rewrites no config for the older Talos', async () => {
  const run = await edited(withPatch(PLAIN).replace('v1.14.1', 'v1.13.9'), {}, plain);

  const { plan } = await run.plan();

  expect(plan.findings.map(({ rule }) => rule)).toContain('talos-downgrade');
  expect(plan.steps).toEqual([]);
});

// @proves F0-7
test('a sysctl that a document on the node overrides is not called done', async () => {
  const run = await edited(withPatch(PLAIN.replace('"1"', '"2"')), {}, plain);
  const document = 'apiVersion: v1alpha1\nkind: SysctlConfig\nparams: { vm.swappiness: "7" }\n';
  const config = `${await activeText(run, 'cp-1')}---\n${document}`;
  await run.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));

  expect(await run.apply()).toMatchObject({
    exit: 3,
    message: expect.stringContaining('SysctlConfig overrides it with 7'),
  });
});

/** As `ichor status --out` and `ichor plan --offline --observation` make them. */
async function offlinePlan(run: OperatorWorld, seen = run) {
  const { cluster, bundle } = run;
  const secrets = { bundle, features: [] };
  const rendered = wantedConfigs(renderAll(cluster, secrets), { cluster, secrets, ephemeral: [] });
  const digest = createDigest('offline');
  const configs = await seen.using((opened) => opened.redactedConfigs(new AbortController().signal));
  const observation = await recompareConfigs((await seen.plan()).observation, configs, { rendered, digest });
  const input = { cluster, rendered, images: wantedImages(cluster), observation, now: observation.at, digest };
  return planCluster({ ...input, confirmed: new Set(['cp-1']) });
}

const offlineSteps = async (run: OperatorWorld) => (await offlinePlan(run)).steps.map(({ id }) => id);

test('a cluster that keeps the extra mounts of its kubelet goes to 1.14, and follows its file there', async () => {
  const mount = '{ destination: /var/lib/a, type: bind, source: /var/lib/a, options: [bind, rw] }';
  const first = `sysctls: { vm.swappiness: "1" }, nodeLabels: { a: b }, kubelet: { extraMounts: [${mount}] }`;
  const start = withPatch(first).replace('v1.14.1', 'v1.13.9').replace('v1.36.3', 'v1.35.4');
  const edits = [
    ['v1.13.9', 'v1.14.1', 'patches: [', 'patches: [{ apiVersion: v1alpha1, kind: KubeletConfig, $patch: delete }, '],
    ['patches: [', 'patches: [{ apiVersion: v1alpha1, kind: KubeNodeConfig, labels: { c: d } }, '],
    ['swappiness: "1"', 'swappiness: "2"', 'v1.35.4', 'v1.36.3'],
  ];
  let [text, run] = [
    start,
    await edited(
      start,
      {},
      once(() => broughtUp(start)),
    ),
  ];

  for (const [from = '', to = '', otherFrom = '', otherTo = ''] of edits) {
    text = text.replace(from, to).replace(otherFrom, otherTo);
    run = await operatorWorld({ text }, { inside: run, confirmed: ['cp-1'] });
    expect(await offlineSteps(run), to).toEqual(withoutPrecautions((await run.plan()).plan.steps).map(({ id }) => id));
    const { exit, message } = await run.apply();
    expect(exit, `${to}: ${message} ${JSON.stringify((await run.plan()).plan.differences)}`).toBe(0);
  }

  const running = await activeText(run, 'w-1');
  expect(running.match(/vm\.swappiness.*/g)).toEqual(['vm.swappiness: "2"']);
  expect(running).toContain('destination: /var/lib/a');
  expect((await run.kubernetesNodes()).map(({ kubeletVersion }) => kubeletVersion)).toEqual(['v1.36.3', 'v1.36.3']);
});

test('extra mounts come with a newer Kubernetes and go again: the kubelet always has an image, and is upgraded last', async () => {
  const mounts = withPatch(`${PLAIN}, kubelet: { extraMounts: [{ destination: /var/a, type: bind, source: /var/a }] }`)
    .replace('patches: [', 'patches: [{ apiVersion: v1alpha1, kind: KubeletConfig, $patch: delete }, ')
    .replace('v1.36.3', 'v1.36.4');
  const run = await edited(mounts, { confirmed: ['cp-1'] }, plain);
  run.simulation.faults.add({ method: 'Pull', nth: 1, fault: { kind: 'refused', code: 'NotFound', message: 'no' } });

  expect((await run.apply()).exit).toBe(3);
  expect(await activeText(run, 'w-1')).toMatch(/^(?=[^]*kubelet:v1\.36\.3)(?=[^]*\/var\/a)/);
  expect((await run.apply()).exit).toBe(0);

  const back = await operatorWorld({ text: withPatch(PLAIN).replace('v1.36.3', 'v1.36.4') }, { inside: run });
  const result = await back.apply();
  expect(result.exit, result.message).toBe(0);
  expect(await activeText(back, 'w-1')).not.toContain('/var/a');
});

const OLDER = FILE.replace('v1.12.11', 'v1.13.9').replace('v1.33.6', 'v1.35.4');
const LABEL = '{ apiVersion: v1alpha1, kind: KubeNodeConfig, labels: { a: b } }';
const DELETE = '{ apiVersion: v1alpha1, kind: KubeletConfig, $patch: delete }';
const MOUNT = '{ machine: { kubelet: { extraMounts: [{ destination: /var/a, type: bind, source: /var/a }] } } }';
const newer = (text: string, ...patches: string[]) =>
  `${text.replace('v1.13.9', 'v1.14.1')}patches: [${patches.join(', ')}]\n`;

async function applied(text: string, inside: OperatorWorld): Promise<OperatorWorld> {
  const run = await operatorWorld({ text }, { inside, confirmed: ['cp-1'] });
  const { exit, message, hint } = await run.apply();
  expect(exit, `${message} ${hint}`).toBe(0);
  return run;
}

test('a label that rewrites the configs for 1.14 restarts one API server at a time, and starts no upgrade', async () => {
  const three = `${OLDER}${line('cp-2', 12)}${line('cp-3', 13)}`;
  const upgraded = await applied(
    newer(three),
    await edited(
      three,
      {},
      once(() => broughtUp(three)),
    ),
  );
  const run = await operatorWorld({ text: newer(three, LABEL) }, { inside: upgraded });
  expect((await offlinePlan(run)).findings.map(({ rule }) => rule)).toContain('config-rewritten');

  const { plan } = await run.plan();
  const { exit, outcomes } = await run.apply();

  const planes = plan.steps.filter(({ node }) => node?.startsWith('cp'));
  expect(planes.map(({ impact, args }) => [impact, args['restarts']])).toEqual(
    Array.from({ length: 3 }, () => ['restart', expect.arrayContaining(['kube-apiserver'])]),
  );
  expect([exit, outcomes.length]).toEqual([0, plan.steps.length]);
});

test.each([
  ['leaves its extra mounts', `patches: [${MOUNT}]\n`, [[MOUNT, DELETE], [MOUNT, DELETE, LABEL], [LABEL]]],
  ['gets a KubeletConfig', '', [[], ['{ apiVersion: v1alpha1, kind: KubeletConfig, extraArgs: { max-pods: "150" } }']]],
])('a tainted worker from before 1.14 that %s follows its file, and can lose its taint', async (_, first, edits) => {
  const tainted = OLDER.replace('w-1: { ', 'w-1: { taints: { soft: "yes:PreferNoSchedule" }, ');
  let run = await edited(
    tainted + first,
    {},
    once(() => broughtUp(tainted + first)),
  );

  for (const patches of edits) run = await applied(newer(tainted, ...patches), run);
  run = await applied(newer(OLDER, ...(edits.at(-1) ?? [])), run);

  expect((await run.kubernetesNodes()).find(({ name }) => name === 'w-1')?.taints).toEqual([]);
});

const manifest = (name: string) =>
  `{ cluster: { inlineManifests: [{ name: ${name}, contents: "{ apiVersion: v1, kind: Namespace, metadata: { name: ${name} } }" }] } }`;

test('an inline manifest that leaves the file is a difference offline too', async () => {
  const text = patched(manifest('a'));
  const before = await edited(
    text,
    {},
    once(() => broughtUp(text)),
  );

  const { differences } = await offlinePlan(await operatorWorld({ text: FILE }, { inside: before }), before);

  expect(differences.filter(({ isInert }) => isInert !== true).map(({ why }) => why)).toContainEqual(
    expect.stringContaining('--confirm sync:manifests'),
  );
});

test('an inline manifest that somebody adds on a node is listed, and goes only on request', async () => {
  const run = await edited(FILE, { confirmed: ['manifests'] });
  const added =
    'cluster:\n    inlineManifests: [{ name: z, contents: "{ apiVersion: v1, kind: Namespace, metadata: { name: z } }" }]\n';
  const config = (await activeText(run, 'cp-1')).replace(/^cluster:\n/m, added);
  await run.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));

  expect(await run.apply()).toMatchObject({
    exit: 2,
    hint: expect.stringContaining('--prune --confirm sync:manifests'),
  });
  expect((await offlinePlan(run)).differences.map(({ why }) => why)).toEqual([
    expect.stringContaining('it was set on the node'),
  ]);

  const pruned = await operatorWorld({ text: FILE }, { inside: run, confirmed: ['manifests'], prunes: true });
  expect(await pruned.apply()).toMatchObject({ exit: 0 });
  expect(await activeText(run, 'cp-1')).not.toContain('inlineManifests');
});

test('`registerWithFQDN: false` is the default, and may come and go', async () => {
  const run = await edited(patched('{ machine: { kubelet: { registerWithFQDN: false } } }'));

  expect(await run.apply()).toMatchObject({ exit: 0 });
});

test('settings that leave the file with its first document of 1.14 go, and those of others stay, also offline', async () => {
  const first =
    '{ machine: { sysctls: { vm.swappiness: "10", vm.max_map_count: "1" }, nodeLabels: { old: x }, kubelet: { extraArgs: { max-pods: "150" } } } }';
  const start = `${OLDER}patches: [${first}]\n`;
  const upgraded = await applied(
    newer(OLDER, first),
    await edited(
      start,
      {},
      once(() => broughtUp(start)),
    ),
  );
  const config = (await activeText(upgraded, 'w-1')).replace(/^( +)vm\.swappiness.*/m, '$&\n$1fs.file-max: "7"');
  await upgraded.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  const sysctls = '{ apiVersion: v1alpha1, kind: SysctlConfig, params: { vm.max_map_count: "1" } }';
  const run = await operatorWorld({ text: newer(OLDER, sysctls) }, { inside: upgraded });

  const plans = [(await run.plan()).plan, await offlinePlan(run, upgraded)];
  const result = await run.apply();

  const [live, offline] = plans.map(({ steps }) => withoutPrecautions(steps).map(({ args }) => args['changes']));
  expect(offline).toEqual(live);
  expect(result).toMatchObject({ exit: 2, message: expect.stringMatching(/(^|; )w-1 still differs/) });
  expect(await activeText(run, 'w-1')).toMatch(/^(?![^]*(swappiness|max-pods|old: x))[^]*fs\.file-max/);
});

test('an external manifest comes and goes on request', async () => {
  const external = '{ apiVersion: v1alpha1, kind: KubeExternalManifestConfig, name: e, url: "https://git.lan/x.yaml" }';
  const text = withPatch(PLAIN).replace('S11 } }', `S11 } }, patches: [${external}]`);
  const run = await edited(text, { confirmed: ['manifests'] }, plain);

  expect(await run.apply()).toMatchObject({ exit: 0 });
  expect(await activeText(run, 'cp-1')).toContain('git.lan');

  const back = await operatorWorld({ text: withPatch(PLAIN) }, { inside: run, confirmed: ['manifests'] });
  expect(await back.apply()).toMatchObject({ exit: 0 });
  expect(await activeText(run, 'cp-1')).not.toContain('git.lan');
});

test('offline, an added inline manifest is a difference, and one that a feature has brought is none', async () => {
  const text = patched(manifest('a'));
  const before = await edited(
    text,
    {},
    once(() => broughtUp(text)),
  );
  const more = await operatorWorld({ text: patched(`${manifest('a')}, ${manifest('b')}`) }, { inside: before });

  expect(isEmpty(await offlinePlan(more, before))).toBe(false);
  expect(await offlinePlan(await applied(`${FILE}features: { kata: true }\n`, await edited(FILE)))).toSatisfy(isEmpty);
});

test('`--confirm manifests` for the control plane alone comes to an end', async () => {
  const run = await edited(patched('{ cluster: { proxy: { extraArgs: { v: "3" } } } }'), { confirmed: ['manifests'] });

  const result = await run.using((opened) =>
    opened.apply({ command: 'ichor apply', nodes: new Set(['cp-1']) }, new AbortController().signal),
  );

  expect(result).toMatchObject({ exit: 0, message: 'nothing is left to do on cp-1' });
});

test('a cluster with extra mounts goes to 1.14 without a new patch, and keeps its seccomp default', async () => {
  const before = await operatorWorld({ text: `${OLDER}patches: [${MOUNT}]\n` });
  expect(await before.apply()).toMatchObject({ exit: 0 });

  const run = await applied(newer(OLDER, MOUNT), before);

  for (const config of [await activeText(run, 'w-1'), run.rendered.get('w-1')?.config]) {
    expect(config).toContain('/var/a');
    expect(config).toContain('defaultRuntimeSeccompProfileEnabled: true');
    expect(config).not.toContain('kind: KubeletConfig');
  }
});
