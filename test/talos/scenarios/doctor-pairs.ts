/** Ten ordinary faults, each once in the cluster file and once by hand, two at a time. Only the doctor's words say how to cure them. */
import { expect } from 'vitest';
import type { Cause } from '../../../src/health/diagnose.ts';
import type { RemedyCommand } from '../../../src/health/remedy.ts';
import { SITE } from '../cluster/site.ts';
import { askDoctor, spreadDnsIfAdvised } from '../lab/advice.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { kubectl, patch, talosctl } from './doctor.ts';

interface Fault {
  readonly name: string;
  readonly node: string;
  /** For Talos 1.14. */
  readonly patch: object;
  /** A text that the node's config has only with the fault. */
  readonly mark: string;
  /** Its symptom needs a pod on the node that pulls an image. */
  readonly needsPull?: true;
}

const document = (kind: string, fields: object): object => ({ apiVersion: 'v1alpha1', kind, ...fields });

/** `check` refuses a flag that does not exist, so these have wrong values. */
const FAULTS: readonly Fault[] = [
  {
    name: 'forwarding',
    node: 'cp-2',
    patch: { machine: { sysctls: { 'net.ipv4.ip_forward': '0' } } },
    mark: 'net.ipv4.ip_forward',
  },
  {
    name: 'kubelet-flag',
    node: 'cp-3',
    patch: document('KubeletConfig', { extraArgs: { 'max-pods': '2OO' } }),
    mark: '2OO',
  },
  {
    name: 'cluster-dns',
    node: 'cp-2',
    patch: document('KubeletConfig', { clusterDNS: ['10.96.0.53'] }),
    mark: '10.96.0.53',
  },
  {
    name: 'api-server-flag',
    node: 'cp-3',
    patch: document('KubeAPIServerConfig', { extraArgs: { 'event-ttl': '2days' } }),
    mark: '2days',
  },
  { name: 'mirror', node: 'cp-2', patch: deadMirror(), mark: SITE.deadMirror, needsPull: true },
  {
    name: 'manifest-url',
    node: 'cp-3',
    patch: document('KubeExternalManifestConfig', { name: 'extra', url: 'http://registry.test:5000/gone.yaml' }),
    mark: 'gone.yaml',
  },
  {
    name: 'firewall',
    node: 'cp-2',
    patch: document('NetworkRuleConfig', {
      name: 'kubelet',
      portSelector: { ports: [10_250], protocol: 'tcp' },
      ingress: [{ subnet: '10.6.0.0/24' }],
    }),
    mark: '10.6.0.0/24',
  },
  {
    name: 'feature-gate',
    node: 'cp-3',
    patch: document('KubeControllerManagerConfig', { extraArgs: { 'feature-gates': 'NoSuchGate=true' } }),
    mark: 'NoSuchGate',
  },
  {
    name: 'serving-certificate',
    node: 'cp-2',
    patch: document('KubeletConfig', { extraArgs: { 'rotate-server-certificates': 'true' } }),
    mark: 'rotate-server-certificates',
  },
  {
    name: 'sysctl-name',
    node: 'cp-3',
    patch: { machine: { sysctls: { 'net.core.somaxcon': '4096' } } },
    mark: 'somaxcon:',
  },
];

function deadMirror(): object {
  return {
    machine: { registries: { mirrors: { 'docker.io': { endpoints: [SITE.deadMirror], skipFallback: true } } } },
  };
}

/** Each fault stands beside the next one, which is on the other node. */
export const doctorPairs: readonly Scenario[] = FAULTS.map((inFile, index) => {
  const byHand = FAULTS[(index + 1) % FAULTS.length] ?? inFile;
  return {
    name: `advice-${inFile.name}`,
    title: `the doctor's advice cures ${inFile.name} in the file, and ${byHand.name} by hand`,
    on: { controlPlanes: 3 },
    isRealOnly: true,
    makesFaults: true,
    run: (lab) => causeAndCure(lab, inFile, byHand),
  };
});

async function causeAndCure(lab: Lab, inFile: Fault, byHand: Fault): Promise<void> {
  const sound = lab.readFile('cluster.yaml');
  await applyFault(lab, inFile);
  await patch(lab, byHand.node, byHand.patch);
  const pulling = [inFile, byHand].find(({ needsPull }) => needsPull);
  if (pulling !== undefined) await kubectl(lab, ...pullingPod(pulling.node));

  let causes: readonly Cause[] = [];
  await lab
    .eventually(async () => {
      causes = await askForFaults(lab);
      for (const { node } of [inFile, byHand])
        expect(causes.some(({ nodes }) => nodes.length === 0 || nodes.includes(node))).toBe(true);
      // A static pod restarts for a minute or two before it shows its fault.
      expect(causes.filter(({ rule }) => rule !== 'check-fails').length).toBeGreaterThan(1);
    }, 16_000)
    .catch(() => lab.log('the doctor names fewer than two faults'));

  // A second look is allowed, since one fault may hide the other.
  for (let look = 0; look < 2 && causes.length > 0; look += 1) {
    await follow(lab, causes, sound);
    if (!(await hasFault(lab, inFile)) && !(await hasFault(lab, byHand))) break;
    causes = await askForFaults(lab);
  }

  const left = await Promise.all([inFile, byHand].map(async (one) => ((await hasFault(lab, one)) ? one.name : [])));
  await kubectl(lab, 'delete', 'pod', 'pulling', '--ignore-not-found', '--now');
  lab.writeFile('cluster.yaml', sound);
  if (left.flat().length > 0) await lab.start('apply --yes --prune --confirm sync:manifests').ended;
  expect(left.flat(), 'faults that the advice did not cure').toEqual([]);
  await lab.eventually(async () => {
    const remaining = await askDoctor(lab);
    await spreadDnsIfAdvised(lab, remaining[0]);
    expect(remaining).toEqual([]);
  }, 40_000);
}

/** These warnings identify none of the faults, so they must not end the wait for both. */
const SIDE_WARNINGS = new Set(['dns-on-one-node', 'change-pending', 'plan-finding', 'pod-repeats-error']);

async function askForFaults(lab: Lab): Promise<readonly Cause[]> {
  return (await askDoctor(lab)).filter(({ rule }) => !SIDE_WARNINGS.has(rule));
}

/** The run is stopped once the node has the setting, as by a user who sees it wait. The fault's lines are the file's last ones. */
async function applyFault(lab: Lab, fault: Fault): Promise<void> {
  lab.edit((file) => {
    const { [fault.node]: entry, ...others } = file.nodes;
    const accept = [file['accept'] ?? [], { rule: 'firewall-closes-port', reason: 'a mistake' }].flat();
    Reflect.deleteProperty(file, 'nodes');
    Object.assign(file, fault.name === 'firewall' && { accept }, {
      nodes: { ...others, [fault.node]: { ...entry, patches: [fault.patch] } },
    });
  });
  const run = lab.start(`apply --yes${fault.name === 'manifest-url' ? ' --confirm sync:manifests' : ''}`);
  expect(await run.says(/step-started: change the/), run.said()).toBe(true);

  if (fault.name === 'firewall') await run.says(/step-done: .* applied/);
  await lab.eventually(async () => expect(await hasFault(lab, fault), run.said()).toBe(true));
  await run.stop();
}

/** The advice for a setting that is traced to a hand edit. Its command is conditional if it has no plan yet, or also changes something else. */
const UNDOES_EDIT = /To (remove|correct) it, run |, which (removes|corrects) it\./;

/** Removes the faulty patch if the doctor names one of its lines, and then runs what the doctor has printed. */
async function follow(lab: Lab, causes: readonly Cause[], sound: string): Promise<void> {
  const firstFaultyLine = lab.readFile('cluster.yaml').split('\n').lastIndexOf('    patches:') + 1;
  const namesLine = ({ remedy }: Cause): boolean =>
    firstFaultyLine > 0 &&
    [...remedy.matchAll(/cluster\.yaml:(\d+)/g)].some(([, line]) => Number(line) > firstFaultyLine);
  if (causes.some(namesLine)) lab.writeFile('cluster.yaml', sound);
  const commands = causes.flatMap((cause) => {
    lab.log(`advice for ${cause.rule}: ${cause.remedy}`);
    return (cause.commands ?? []).filter(
      ({ role, argv }) =>
        role === 'cure' || (argv[1] === 'apply' && (namesLine(cause) || UNDOES_EDIT.test(cause.remedy))),
    );
  });
  const distinct = new Map(commands.map((one) => [JSON.stringify([one.argv, one.confirm]), one]));
  for (const command of distinct.values()) await runAdvised(lab, command);
}

async function runAdvised(lab: Lab, { role, argv: [program, ...args], confirm }: RemedyCommand): Promise<unknown> {
  if (program === 'kubectl') return kubectl(lab, ...args);
  const consents = confirm ?? (role === 'cure' ? [] : await consentsOfPlan(lab, args.slice(1)));
  const answers = [...consents.flatMap((word) => ['--confirm', word]), ...(args[0] === 'apply' ? ['--yes'] : [])];
  return lab.start([...args, ...answers].join(' ')).ended;
}

/** The doctor cannot plan a file that is not edited yet, so the user learns from `ichor plan` whether the manifests need consent. */
async function consentsOfPlan(lab: Lab, flags: readonly string[]): Promise<readonly string[]> {
  const { text } = await lab.start(['plan', ...flags].join(' ')).ended;
  return text.includes('sync:manifests') ? ['sync:manifests'] : [];
}

async function hasFault(lab: Lab, { node, mark }: Fault): Promise<boolean> {
  return (await talosctl(lab, node, 'get', 'machineconfig', 'persistent', '--output=jsonpath={.spec}')).includes(mark);
}

function pullingPod(nodeName: string): readonly string[] {
  const overrides = `--overrides=${JSON.stringify({ spec: { nodeName } })}`;
  return ['run', 'pulling', '--image=busybox', '--image-pull-policy=Always', overrides, '--', 'sleep', '3600'];
}
