import { expect, test } from 'vitest';
import { all, evidenceWith, facts, inside, node, problem, type Change } from '../../../test/support/doctor-evidence.ts';
import { diagnose } from '../diagnose.ts';

const crash = (service: string, name = 'w-1', why = 'exit code 2'): Change =>
  problem('crash', `${service} keeps crashing: ${why}`, service, name);
const alone: Change = (evidence) => evidence.nodes.splice(1);
const weak = inside('facts.etcd', { healthy: false }, 'cp-2');
const damaged = crash('kubelet', 'w-1', 'exec /usr/local/bin/kubelet: exec format error');

test.each<[string, Change, RegExp, RegExp]>([
  ['a kubelet', crash('kubelet'), /kubelet restart.*reboot w-1.*image remove.*reset w-1 EPHEMERAL/, /etcd|erase:/],
  ['a damaged image', damaged, /\(1\) Pull its image again.*Its pods move/, /restart/],
  [
    'a damaged image on Talos 1.12',
    all(damaged, facts({ talos: 'v1.12.4' }), inside('wanted', { talos: 'v1.12.4' })),
    /\(1\) Run `ichor reset/,
    /image remove/,
  ],
  ['containerd', crash('cri'), /\(1\) Run `ichor reboot w-1`/, /image remove/],
  ['an extension', crash('ext-nut-client'), /service ext-nut-client restart/, /image remove/],
  ['a static pod', crash('kube-scheduler', 'cp-1'), /keeps its quorum.*--namespace cri/, /--no-graceful/],
  ['a node with a claim', all(damaged, node({ dataOnEphemeral: ['db/one'] })), /the data of db\/one/, /No PVC/],
  ['a node with unknown claims', damaged, /could not list/, /No PVC/],
  ['a member that etcd needs', all(crash('kubelet', 'cp-1'), weak), /Do not wipe/, /ichor reset/],
  ['the only node', all(crash('etcd', 'cp-1'), alone), /All pods are down.*ichor backup.*ichor restore/, /quorum/],
  ['two nodes', all(crash('kubelet', 'cp-1'), crash('kubelet', 'cp-2')), /shared cause.*reset cp-1/, /cp-2/],
])('the ways to renew fit %s', (...[, change, said, unsaid]) => {
  const cause = diagnose(evidenceWith(change)).find(({ rule }) => /-crashes$|^containerd/.test(rule));

  expect(cause?.remedy).toMatch(said);
  expect(cause?.remedy).not.toMatch(unsaid);
  expect(cause?.commands?.map(({ role }) => role)).not.toContain('cure');
});

test.each([
  { isBrief: true, isSuspected: true, listsWays: false },
  { isBrief: true, isSuspected: false, listsWays: true },
  { isBrief: false, isSuspected: true, listsWays: true },
])('the ways to renew give way to a suspected setting: %o', ({ isBrief, isSuspected, listsWays }) => {
  const settings = isSuspected ? [{ document: 'KubeAuthenticationConfig', path: '', where: 'cluster.yaml:22' }] : [];
  const evidence = evidenceWith(crash('kube-apiserver', 'cp-1'), inside('wanted', { settings }, 'cp-1'));

  const [{ remedy = '' } = {}] = diagnose(evidence, undefined, { isBrief });

  expect(remedy.includes('cluster.yaml:22')).toBe(isSuspected);
  expect(remedy.includes('ichor reboot cp-1')).toBe(listsWays);
  expect(remedy.includes('ichor doctor --verbose')).toBe(!listsWays);
});
