/** Edits that break a cluster without a crash must heal by themselves, and sound edits that look like them must stay. */
import { expect } from 'vitest';
import { SILENT_EDITS } from '../../support/breaking-edits.ts';
import { SITE } from '../cluster/site.ts';
import { configOf, expectHealthy } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Outcome } from '../lab/run.ts';
import type { Scenario } from '../lab/scenario.ts';
import { kubectl } from './doctor.ts';

interface Edit {
  readonly patch: object;
  /** A config has this text only with the edit. */
  readonly mark: string;
}

function kubelet(key: string, value: unknown, mark = `${key}:`): Edit {
  return { patch: { machine: { kubelet: { extraConfig: { [key]: value } } } }, mark };
}

function flag(component: string, name: string, value: string): Edit {
  return { patch: { cluster: { [component]: { extraArgs: { [name]: value } } } }, mark: `${name}:` };
}

function document(kind: string, fields: object, mark: string): Edit {
  return { patch: { apiVersion: 'v1alpha1', kind, ...fields }, mark };
}

function containerd(name: string, table: string, line: string): Edit {
  return document('CRICustomizationConfig', { name, content: `[plugins.${table}]\n  ${line}\n` }, line);
}

function mirror(url: string): Edit {
  const mirrors = { 'docker.io': { endpoints: [url], skipFallback: true } };
  return { patch: { machine: { registries: { mirrors } } }, mark: url };
}

const KNOWN_MISTAKES: Readonly<Record<string, Edit>> = {
  mirrorPath: mirror(`http://${SITE.registry.name}:5000/v2/dockerhub`),
  defaultRuntime: containerd('nvidia', '"io.containerd.cri.v1.runtime".containerd', 'default_runtime_name = "nvidia"'),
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

export const knownMistakes = healingScenario('silent-breaks', KNOWN_MISTAKES);
export const furtherMistakes = healingScenario('silent-breaks-more', FURTHER_MISTAKES);

/** Goes on after an edit that did not heal, so that one run gives the result of each. */
function healingScenario(name: string, edits: Readonly<Record<string, Edit>>): Scenario {
  return {
    name,
    title: `${Object.keys(edits).length} edits that break without a crash are taken back`,
    on: { controlPlanes: 1, workers: 1 },
    isRealOnly: true,
    makesFaults: true,
    minutes: 90,
    async run(lab) {
      const base = lab.file;

      for (const [id, { patch, mark }] of Object.entries(edits)) {
        lab.edit((file) => file.patches.push(patch), base);
        lab.application.allow('outage');

        const outcome = await lab.start('apply --yes').ended;
        const seconds = secondsUntilBack(outcome);
        lab.log(
          `RESULT: ${id} ended with ${outcome.code}, ${seconds === undefined ? 'not taken back' : `taken back after ${seconds} s`}`,
        );
        expect.soft([outcome.code, seconds], id).toEqual([3, expect.any(Number)]);
        expect.soft(outcome.text, id).not.toContain('not sound again');

        for (const node of lab.nodes) expect.soft(await configOf(lab, node), `${id} on ${node}`).not.toContain(mark);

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

const ISSUER = { url: `https://${SITE.registry.name}:5556`, audiences: ['kube'] };
const OPEN_TO_ALL = { extraArgs: { 'bind-address': '0.0.0.0' } };

const SOUND_EDITS: Readonly<Record<string, Edit>> = {
  apiServerFlag: flag('apiServer', 'event-ttl', '3h'),
  metrics: { patch: { cluster: { controllerManager: OPEN_TO_ALL, scheduler: OPEN_TO_ALL } }, mark: '0.0.0.0' },
  absentProvider: document(
    'KubeAuthenticationConfig',
    {
      configuration: {
        anonymous: { enabled: true, conditions: ['/livez', '/readyz', '/healthz'].map((path) => ({ path })) },
        jwt: [{ issuer: ISSUER, claimMappings: { username: { claim: 'sub', prefix: 'oidc:' } } }],
      },
    },
    ISSUER.url,
  ),
  keptLayers: containerd('spegel', '"io.containerd.cri.v1.images"', 'discard_unpacked_layers = false'),
  logRotation: kubelet('containerLogMaxSize', '20Mi'),
  label: { patch: { machine: { nodeLabels: { rack: 'a' } } }, mark: 'rack: a' },
  slowApprover: SILENT_EDITS.servingCertificate,
};

export const soundEdits: Scenario = {
  name: 'sound-edits',
  title: 'edits that look bad for a while stay, beside pods that crash and an image that is missing',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  makesFaults: true,
  minutes: 60,
  async run(lab) {
    const base = lab.file;
    const run = (name: string, image: string, script: string) =>
      kubectl(
        lab,
        'run',
        name,
        '-n',
        'kube-system',
        '--labels=noise=yes',
        `--image=${image}`,
        '--',
        'sh',
        '-c',
        script,
      );
    await run('crashes-at-once', 'busybox', 'exit 1');
    await run('crashes-later', 'busybox', 'sleep 90; exit 1');
    await run('lacks-image', 'busybox:missing', 'true');

    for (const [id, { patch, mark }] of Object.entries(SOUND_EDITS)) {
      lab.edit((file) => file.patches.push(patch));
      lab.application.allow('outage');

      const startedAt = Date.now();
      const { ended } = lab.start('apply --yes');
      if (id === 'slowApprover') await approveSlowly(lab, ended);
      const { code } = await ended;

      lab.log(`RESULT: ${id} ended with ${code} after ${Math.round((Date.now() - startedAt) / 1000)} s`);
      expect.soft(code, id).toBe(0);
      expect.soft(await configOf(lab, 'cp-1'), id).toContain(mark);
    }

    await kubectl(lab, 'delete', 'pod', '-n', 'kube-system', '--selector=noise=yes', '--force');
    lab.write(base);
    await lab.ichor('apply --yes');
  },
};

const APPROVAL_DELAY_MS = 60_000;

/** Approves each request for a certificate a minute after it was made, until the run has ended. */
async function approveSlowly(lab: Lab, ended: Promise<unknown>): Promise<void> {
  const pause = (): Promise<boolean> => Promise.race([ended.then(() => false), lab.wait(3_000).then(() => true)]);

  while (await pause()) {
    const { items } = JSON.parse(await kubectl(lab, 'get', 'csr', '--output=json'));
    for (const { metadata, status } of items)
      if (status.conditions === undefined && Date.now() - Date.parse(metadata.creationTimestamp) >= APPROVAL_DELAY_MS)
        await kubectl(lab, 'certificate', 'approve', metadata.name);
  }
}
