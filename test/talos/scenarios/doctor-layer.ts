/**
 * Faults between Talos and the workloads. The doctor is asked once, 30 seconds after each, and its first cause must be the true one.
 * Reports are kept in tmp/scenarios/reports/, so that `ichor doctor --from` can try a corrected rule.
 */
import { cpSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect } from 'vitest';
import type { Cause } from '../../../src/health/diagnose.ts';
import { DEAD_API_SERVICE, DEAD_WEBHOOK } from '../../support/broken-objects.ts';
import { addressOf, SITE } from '../cluster/site.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { expectSameCause } from '../lab/without-file.ts';
import { filter, kubectl, type Undo } from './doctor.ts';
import { ADVICE, advisedCommands, deleteNode, followAdvice, type DoctorFault } from '../lab/advice.ts';

interface Fault {
  /** Matches the first cause: its rule, nodes, message and evidence. */
  readonly cause: RegExp;
  readonly flags?: string;
  readonly advice: DoctorFault;
  /** Returns the manual work, if the advice asks for any. */
  make(lab: Lab): Undo | Promise<Undo | void>;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  'api-service': {
    advice: 'api-service-down',
    cause: /^api-service-down .*metrics/,
    make: (lab) => create(lab, DEAD_API_SERVICE),
  },
  webhook: {
    advice: 'webhook-down',
    cause: /^webhook-down .*does not exist/,
    make: (lab) => create(lab, DEAD_WEBHOOK),
  },
  'pod-traffic': {
    advice: 'pod-traffic-fails',
    cause: /^pod-traffic-fails cp-3:/,
    flags: '--probe',
    make: (lab) => filter(lab, 'cp-3', 'forward', 'iifname eth0 ip saddr 10.244.0.0/16 drop'),
  },
  'kubelet-port': {
    advice: 'port-blocked',
    cause: /^(port-blocked|kubelet-unreachable) cp-1:/,
    make: (lab) => filter(lab, 'cp-1', 'input', 'tcp dport 10250 drop'),
  },
  'no-coredns': {
    advice: 'coredns-down',
    cause: /^coredns-down .*0 of 0/,
    async make(lab) {
      await system(lab, 'scale', 'deployment/coredns', '--replicas=0');
    },
  },
  corefile: {
    advice: 'corefile',
    cause: /^coredns-down .*Unknown directive 'forwrad'/,
    async make(lab) {
      const good = await system(lab, 'get', 'configmap/coredns', '--output=jsonpath={.data.Corefile}');
      const write = async (Corefile: string): Promise<void> => {
        await system(lab, 'patch', 'configmap/coredns', `--patch=${JSON.stringify({ data: { Corefile } })}`);
        await system(lab, 'delete', 'pods', '--selector=k8s-app=kube-dns', '--wait=false');
      };
      await write(good.replace('forward', 'forwrad'));

      return () => write(good);
    },
  },
  'kube-proxy': {
    advice: 'manifest-object-missing',
    cause: /^manifest-object-missing .*kube-proxy/,
    async make(lab) {
      await system(lab, 'delete', 'daemonset/kube-proxy');
      expect.soft((await lab.start('status').ended).code, 'exit code of status').toBe(3);
    },
  },
  'packet-loss': {
    advice: 'packet-loss',
    cause: /^packet-loss cp-3:/,
    make: (lab) =>
      filter(
        lab,
        'cp-3',
        'input',
        `ip saddr { ${addressOf('cp-1')}, ${addressOf('cp-2')} } numgen random mod 100 < 30 drop`,
      ),
  },
  'vip-taken': {
    advice: 'address-taken',
    cause: /^(address-taken|endpoint-down) .*Another machine.* the VIP/,
    make: takeVip,
  },
};

export const doctorLayer: Scenario = {
  name: 'doctor-layer',
  makesFaults: true,
  title: 'the doctor names ten faults first, such as a dead webhook, a bad Corefile, packet loss and a taken VIP',
  on: { controlPlanes: 3, workers: 0 },
  isRealOnly: true,
  async run(lab) {
    await ask(lab, 'healthy', { cause: /^nothing$/, flags: '--probe' });
    for (const [name, fault] of Object.entries(FAULTS)) {
      try {
        const undo = await fault.make(lab);
        await lab.wait(30_000);
        const cause = await ask(lab, name, fault);
        await followAdvice(lab, cause, ADVICE[fault.advice], undo ?? undefined);
        await lab.eventually(async () =>
          expect((await lab.start(`doctor ${fault.flags ?? ''}`).ended).text).not.toContain(`[${cause?.rule}]`),
        );
      } catch (reason) {
        expect.soft(reason, name).toBeUndefined();
      }
    }

    const cure = await deleteNode(lab, 'cp-2');
    await lab.wait(30_000);
    const cause = await ask(lab, 'node-deleted', { cause: /^node-not-registered cp-2:/ });
    expect(advisedCommands(cause, ADVICE['node-not-registered'])).toEqual([['ichor', 'apply']]);

    await cure('apply --yes');
    expect.soft(await system(lab, 'get', 'pods,services,jobs,networkpolicies', '--selector=ichor.dev/probe')).toBe('');
  },
};

async function ask(
  lab: Lab,
  name: string,
  { cause, flags = '' }: Pick<Fault, 'cause' | 'flags'>,
): Promise<Cause | undefined> {
  const report = `layer-${name}.json`;
  await lab.start(`doctor --report ${report} ${flags}`).ended;
  cpSync(join(lab.real.folder, report), resolve('tmp/scenarios/reports', report));
  const first: Cause | undefined = JSON.parse(lab.readFile(report)).causes[0];
  expect
    .soft(
      first ? `${first.rule} ${first.nodes.join(' ')}: ${first.message}: ${first.evidence.join('; ')}` : 'nothing',
      name,
    )
    .toMatch(cause);

  await expectSameCause(lab, first, `layer-${name}`);
  return first;
}

/** Avoids the VIP, which one of the faults takes away. */
function system(lab: Lab, ...args: readonly string[]): Promise<string> {
  return kubectl(lab, `--server=https://${addressOf('cp-1')}:6443`, '--namespace=kube-system', ...args);
}

async function create(lab: Lab, object: object): Promise<void> {
  lab.writeFile('fault.json', JSON.stringify(object));
  await system(lab, 'create', '--filename=fault.json');
}

/** A further machine on the cluster's bridge announces the VIP until its standard input closes. */
const OTHER_MACHINE = `nsenter --net=/proc/self/fd/3 ip link add other up master bridge0 type veth peer name eth0 netns $$
ip address add ${SITE.vip}/24 dev eth0
ip link set eth0 up
busybox arping -q -U -c 300 -I eth0 ${SITE.vip} &
cat
kill $!`;

function takeVip(lab: Lab): Undo {
  const other = lab.real.spawn(
    ['sh', '-c', 'exec unshare --net sh -ec "$0" 3< /proc/self/ns/net', OTHER_MACHINE],
    ['pipe', 'inherit', 'inherit'],
  );
  return async () => {
    other.stdin?.end();
    await lab.wait(1_000);
    await lab.real.output('ip', 'neighbour', 'flush', 'to', SITE.vip);
    for (const node of lab.nodes) lab.real.inNetworkOf(node, 'ip', 'neighbour', 'flush', 'to', SITE.vip);
  };
}
