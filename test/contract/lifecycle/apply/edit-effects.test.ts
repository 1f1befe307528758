/** A plan, or the end of its run, says what an edit does to applications and clients, although no pod test can see it. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE, line, patched } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const TAINT = 'node-role.kubernetes.io/control-plane';

async function messagesOf(world: OperatorWorld, id: string): Promise<readonly string[]> {
  return (await world.plan()).plan.findings.flatMap(({ rule, message }) => (rule === id ? message : []));
}

async function deploy(world: OperatorWorld, name: string, tolerations: readonly object[] = []): Promise<void> {
  const template = { metadata: { labels: { app: name } }, spec: { containers: [{ name, image: name }], tolerations } };
  const metadata = { name, namespace: 'default' };

  world.put(`/apis/apps/v1/namespaces/default/deployments/${name}`, { metadata, spec: { replicas: 1, template } });
  await world.clock.advance(30_000);
}

test('a plan has the warnings that the edit introduces, and not those that were applied before', async () => {
  const rule = 'null-removes-nothing';
  const first = await edited(`${patched('{ machine: { sysctls: { vm.swappiness: "2" } } }')}annotations:\n`);
  expect(await messagesOf(first, rule)).toHaveLength(1);
  expect(await first.apply()).toMatchObject({ exit: 0 });

  const text = `${patched('{ machine: { sysctls: { vm.swappiness: "3" } } }')}\n\nannotations:\n`;

  expect(await messagesOf(await operatorWorld(text, { inside: first }), rule)).toEqual([]);
});

const ALONE = FILE.replace(line('w-1', 21), '');

test.each([
  ['the control plane is tainted again', `${ALONE}scheduling: true\n`, ALONE, true],
  ['the only worker gets a taint', FILE, FILE.replace('w-1: {', 'w-1: { taints: { gpu: NoSchedule },'), true],
  [
    'another node stays open',
    `${FILE}scheduling: true\n`,
    `${FILE.replace('w-1: {', 'w-1: { taints: { gpu: NoSchedule },')}scheduling: true\n`,
    false,
  ],
])('a plan names the workloads that no node would take if %s', async (_, before, after, isStranded) => {
  const inside = await edited(before, {}, () => broughtUp(before));
  await deploy(inside, 'web');
  await deploy(inside, 'tolerant', [{ key: TAINT, operator: 'Exists' }]);

  const messages = await messagesOf(await operatorWorld(after, { inside }), 'workloads-cannot-restart');

  expect(messages).toEqual(isStranded ? [expect.stringMatching(/ of default\/web$/)] : []);
});

test('an external cloud provider is a warning until a cloud controller runs', async () => {
  const world = await edited(patched('{ machine: { kubelet: { extraArgs: { cloud-provider: external } } } }'));
  expect(await messagesOf(world, 'cloud-controller-missing')).toHaveLength(1);

  await deploy(world, 'talos-cloud-controller-manager');

  expect(await messagesOf(world, 'cloud-controller-missing')).toEqual([]);
});

const withNames = (names: string): string => `${FILE}certSANs: [${names}]\n`;
const named = once(() => broughtUp(withNames('k8s.lab.test, 10.0.4.11')));

test.each([
  ['other.lab.test', [expect.stringContaining('will no longer include k8s.lab.test,')]],
  ['k8s.lab.test, other.lab.test', []],
])("a name that leaves the API server's certificate is a warning: %s", async (names, expected) => {
  expect(await messagesOf(await edited(withNames(names), {}, named), 'certificate-name-dropped')).toEqual(expected);
});

test.each([
  ['is refused since the edit', 'FailedPrecondition', /but 1 workload can no longer replace a pod$/],
  ['is still admitted', undefined, /home is up/],
] as const)('an edit of admission stays, and its run says whether a pod %s', async (_, code, ending) => {
  const configuration = '{ defaults: { enforce: restricted } }';
  const text = patched(
    `{ cluster: { apiServer: { admissionControl: [{ name: PodSecurity, configuration: ${configuration} }] } } }`,
  );
  const world: OperatorWorld = await edited(text, {
    onEvent({ kind, step }) {
      if (code === undefined || kind !== 'step-done' || !step?.startsWith('change-config')) return;

      // The simulator has no admission of its own.
      world.simulation.faults.add({
        method: 'PATCH /api/v1/namespaces/default/pods/web-ichor-dry-run',
        fault: { kind: 'refused', code, message: 'pods "web" is forbidden: violates PodSecurity "restricted:latest"' },
      });
    },
  });
  await deploy(world, 'web');

  const { exit, message, hint = '' } = await world.apply();

  expect([exit, hint.includes('Deployment default/web')], message).toEqual([0, code !== undefined]);
  expect(message).toMatch(ending);
});
