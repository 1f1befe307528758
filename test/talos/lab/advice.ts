/** Does what the doctor has printed, as a user would. */
import { expect } from 'vitest';
import { shellWord } from '../../../src/base/shell-word.ts';
import type { Cause } from '../../../src/health/diagnose.ts';
import type { Lab } from './lab.ts';
import { at, nodeObject } from './facts.ts';

/** How a user reads a remedy. Its cures always run. */
export interface Advice {
  /** What the remedy must tell the user to do by hand, before any command. */
  readonly byHand?: RegExp;
  /** Selects the conditional commands that apply. */
  readonly choose?: RegExp;
  /** What the user types for the upper-case words. */
  readonly values?: Readonly<Record<string, string>>;
  /** The consents that the user gives when a command asks. */
  readonly confirm?: string;
  /** The advised command must end with 3 and name this one, which finishes the repair. */
  readonly followUp?: string;
}

export const APPLY = /^ichor apply$/;
const PRUNE = /^ichor apply --prune( --node \S+)?$/;

/** Every fault of a doctor scenario. The scenarios accept no other name, and `test/contract/health/cures.test.ts` needs a row for each. */
export const ADVICE = {
  'dns-fails': { byHand: /reaches its name servers on port 53/ },
  'gateway-unreachable': { byHand: /bring the router back/ },
  'registry-unreachable': { byHand: /Bring the registry back, open the firewall/ },
  'image-not-found': { byHand: /in the pod's manifest/ },
  'port-blocked': { byHand: /Allow (the )?port/ },
  'mtu-too-large': { byHand: /Check the MTU/ },
  'packet-loss': { byHand: /cable, switch port/ },
  'pod-traffic-fails': { byHand: /Allow the traffic of flannel/ },
  'address-taken': { byHand: /another address/ },
  'node-down': { byHand: /Check the machine's power/ },
  corefile: { byHand: /Correct the Corefile/ },
  'node-cordoned': {},
  'coredns-down': {},
  'manifest-object-missing': {},
  'in-maintenance': {},
  'etcd-not-bootstrapped': { choose: APPLY },
  'cni-missing': { byHand: /the CNI set in `network\.cni`/, choose: APPLY },
  'node-not-registered': { choose: APPLY, followUp: 'reboot cp-2' },
  'kubelet-bad-setting': { choose: PRUNE },
  'serving-certificate-pending': { choose: PRUNE },
  'control-plane-bad-argument': { choose: PRUNE },
  'etcd-bad-argument': { choose: PRUNE },
  'etcd-full': { byHand: /Raise `quota-backend-bytes`/, choose: APPLY, confirm: 'reboot:cp-1' },
  'pod-security': { choose: /^kubectl label/ },
  'api-service-down': { choose: /^kubectl delete/ },
  'webhook-down': { choose: /^kubectl delete/ },
} as const satisfies Record<string, Advice>;

export type DoctorFault = keyof typeof ADVICE;

export async function askDoctor(lab: Lab): Promise<readonly Cause[]> {
  const { code, text } = await lab.start('doctor --report advice.json').ended;
  expect([0, 3], text).toContain(code);
  return faultsIn(lab.readFile('advice.json'));
}

/** The causes of a report, without what a cured setting leaves until the next boot. */
export function faultsIn(report: string): readonly Cause[] {
  const causes: readonly Cause[] = JSON.parse(report).causes;
  return causes.filter(({ rule }) => rule !== 'setting-stays');
}

/** The commands to run. Fails unless the printed remedy has each of them, and asks for the manual work. */
export function advisedCommands(
  cause: Cause | undefined,
  { byHand, choose, values = {} }: Advice,
): readonly (readonly string[])[] {
  const { remedy = 'no remedy', commands = [] } = cause ?? {};
  const chosen = commands.filter(({ role, argv }) => role === 'cure' || choose?.test(argv.join(' ')));
  if (byHand !== undefined) expect(remedy).toMatch(byHand);
  if (byHand === undefined || choose !== undefined) expect(chosen, remedy).not.toEqual([]);
  const lines = chosen.map(({ argv, confirm }) => (confirm ? [...argv, '--confirm', confirm.join(',')] : argv));
  for (const words of lines) expect(remedy).toContain(`\`${words.map(shellWord).join(' ')}\``);

  return lines.map((words) => words.map((word) => values[word] ?? word));
}

/** `work` is done only if the advice asks for manual work. Every command must succeed, or name its `followUp`. */
export async function followAdvice(
  lab: Lab,
  cause: Cause | undefined,
  advice: Advice,
  work?: () => unknown,
): Promise<void> {
  const commands = advisedCommands(cause, advice);
  if (advice.byHand !== undefined) await work?.();

  for (const [program, ...args] of commands) {
    const answers = advice.confirm === undefined ? '--yes' : `--yes --confirm ${advice.confirm}`;
    if (program === 'kubectl') await lab.witness.kubectl(...args);
    else if (advice.followUp !== undefined) await runWithFollowUp(lab, `${args.join(' ')} ${answers}`, advice.followUp);
    else await lab.ichor(`${args.join(' ')} ${args[0] === 'talosctl' ? '' : answers}`);
  }
}

/** A late CNI or a drain may leave all DNS pods on one node. That warning is true, and lasts until its advice is followed. */
export async function spreadDnsIfAdvised(lab: Lab, first: Cause | undefined): Promise<void> {
  if (first?.rule === 'dns-on-one-node') await followAdvice(lab, first, {});
}

/** The command and `status` must both report that the cluster is not healthy until `followUp` has run. */
async function runWithFollowUp(lab: Lab, command: string, followUp: string): Promise<void> {
  for (const words of [command, 'status'])
    expect((await lab.ichor(words, 3)).text.replaceAll(/\s+/g, ' ')).toContain(`ichor ${followUp}`);
  await lab.ichor(`${followUp} --yes`);
}

/** Deletes the Node. The returned function runs the command that registers it again, and the reboot that a new pod range needs. */
export async function deleteNode(lab: Lab, node: string): Promise<(command: string) => Promise<void>> {
  const podRange = async (): Promise<unknown> => at(await nodeObject(lab, node), 'spec', 'podCIDR');
  const before = await podRange();
  await lab.witness.remove(`/api/v1/nodes/${node}`);

  return async (command) => {
    const { code, text } = await lab.start(command).ended;
    // A controller manager that has not allocated a range yet hands out the same one again, which needs no reboot.
    const isMoved = (await podRange()) !== before;
    expect(code, text).toBe(isMoved ? 3 : 0);

    if (!isMoved) return;

    await runWithFollowUp(lab, command, `reboot ${node}`);
    // A reboot ends when the API server serves. This also waits for the other static pods.
    await lab.ichor('apply --yes');
  };
}
