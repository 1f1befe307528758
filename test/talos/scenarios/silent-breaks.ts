/** Edits that break a cluster without a crash must heal by themselves. */
import { availableParallelism } from 'node:os';
import { expect } from 'vitest';
import { SILENT_EDITS } from '../../support/breaking-edits.ts';
import { SITE } from '../cluster/site.ts';
import { nodeObject, at, configOf, expectHealthy } from '../lab/facts.ts';
import type { Outcome } from '../lab/run.ts';
import type { Scenario } from '../lab/scenario.ts';
import { chosenEdits, containerd, document, flag, kubelet, mirror, type Edit } from './config-edits.ts';

const KNOWN_MISTAKES: Readonly<Record<string, Edit>> = {
  mirrorPath: mirror(`http://${SITE.registry.name}:5000/v2/dockerhub`),
  // On Talos 1.15, Ichor refuses the more common `nvidia` before the run.
  defaultRuntime: containerd('kata', '"io.containerd.cri.v1.runtime".containerd', 'default_runtime_name = "kata"'),
  servingCertificate: SILENT_EDITS.servingCertificate,
  schedulerName: SILENT_EDITS.schedulerName,
  evictionThreshold: kubelet('evictionHard', { 'nodefs.available': '95%' }),
  anonymousAccess: document(
    'KubeAuthenticationConfig',
    { configuration: { anonymous: { enabled: false }, jwt: [] } },
    'anonymous:\n        enabled: false',
  ),
};

/** Mistakes of kinds that operators report, mostly from hardening guides. */
const FURTHER_MISTAKES: Readonly<Record<string, Edit>> = {
  noDebuggingHandlers: kubelet('enableDebuggingHandlers', false),
  noForwarding: { patch: { machine: { sysctls: { 'net.ipv4.ip_forward': '0' } } }, mark: 'net.ipv4.ip_forward' },
  otherDomain: kubelet('clusterDomain', 'home.arpa', 'home.arpa'),
  mirrorWithTls: mirror(`https://${SITE.registry.name}:5000`),
  kubeletOnLoopback: kubelet('address', '127.0.0.1', 'address: 127.0.0.1'),
  fewProcesses: kubelet('podPidsLimit', 4),
  tooManyFiles: document(
    'CRIBaseRuntimeSpecConfig',
    { overrides: { process: { rlimits: [{ type: 'RLIMIT_NOFILE', hard: 4_294_967_296, soft: 4_294_967_296 }] } } },
    'RLIMIT_NOFILE',
  ),
  noEndpointSlices: flag('controllerManager', 'controllers', '*,tokencleaner,-endpointslice'),
  externalAddresses: flag('apiServer', 'kubelet-preferred-address-types', 'ExternalIP'),
  kubeletAuthority: flag(
    'apiServer',
    'kubelet-certificate-authority',
    '/system/secrets/kubernetes/kube-apiserver/ca.crt',
  ),
  otherAudience: flag('apiServer', 'api-audiences', 'kube'),
  fewPods: kubelet('maxPods', 2),
};

/** These stop the kubelet, the API server, or all static pods of a control plane. */
const FATAL_MISTAKES: Readonly<Record<string, Edit>> = {
  allCoresReserved: kubelet(
    'systemReserved',
    { cpu: String(availableParallelism()) },
    `cpu: "${availableParallelism()}"`,
  ),
  unsafeSysctl: kubelet('allowedUnsafeSysctls', ['vm.max_map_count']),
  removedPlugin: flag('apiServer', 'enable-admission-plugins', 'PodSecurityPolicy'),
};

/** These break nothing in the lab, so they may stay if the witness application agrees. */
const HARMLESS: ReadonlySet<string> = new Set(['noForwarding', 'tooManyFiles']);

export const knownMistakes = healingScenario('silent-breaks', KNOWN_MISTAKES);
export const furtherMistakes = healingScenario('silent-breaks-more', FURTHER_MISTAKES);
export const fatalMistakes = healingScenario('fatal-breaks', FATAL_MISTAKES);

/** Goes on after an edit that did not heal, so that one run gives the result of each. */
function healingScenario(name: string, edits: Readonly<Record<string, Edit>>): Scenario {
  return {
    name,
    title: `${Object.keys(edits).length} breaking edits are reverted`,
    on: { controlPlanes: 1, workers: 1 },
    isRealOnly: true,
    makesFaults: true,
    minutes: 90,
    async run(lab) {
      const base = lab.file;

      // A mirror is tested with an image that the Node lists, and a kubelet lists a new one only after up to a minute.
      const imagesOf = async (node: string) => JSON.stringify(at(await nodeObject(lab, node), 'status', 'images'));
      await lab.eventually(async () => expect(await imagesOf('cp-1')).toContain('docker.io/'), 180_000);

      for (const [id, { patch, mark }] of chosenEdits(edits)) {
        lab.edit((file) => file.patches.push(patch), base);
        lab.application.allow('outage');

        const outcome = await lab.start('apply --yes').ended;
        const seconds = secondsUntilBack(outcome);
        const result = seconds === undefined ? 'not reverted' : `taken back after ${seconds} s`;
        lab.log(`RESULT: ${id} ended with ${outcome.code}, ${result}`);

        if (outcome.code === 0 && HARMLESS.has(id)) {
          await lab.application.check();
          lab.log(`RESULT: ${id} does the witness application no harm`);
        } else {
          expect.soft([outcome.code, seconds], id).toEqual([3, expect.any(Number)]);
          expect.soft(outcome.text, id).not.toContain('still unhealthy');
          for (const node of lab.nodes) expect.soft(await configOf(lab, node), `${id} on ${node}`).not.toContain(mark);
        }

        lab.write(base);
        await lab.start('apply --yes').ended;
        await lab.eventually(() => expectHealthy(lab), 360_000);
      }
    },
  };
}

/** From the first node's accepting the edit to the last node's being sound with its former config. */
function secondsUntilBack({ events }: Outcome): number | undefined {
  const sent = events.find((event) => event.kind === 'step-progress' && event.message.startsWith('accepted'));
  const back = events.findLast(({ kind, step }) => kind === 'step-done' && step?.startsWith('revert/'));

  return sent && back && Math.round((back.time - sent.time) / 1000);
}
