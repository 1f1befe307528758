import { expect, test } from 'vitest';
import { CLUSTER_SERVICE_CASES } from '../../../test/support/cluster-service-cases.ts';
import {
  all,
  cluster,
  evidenceWith,
  facts,
  inside,
  kube,
  log,
  node,
  planes,
  pod,
  port,
  problem,
  type Change,
} from '../../../test/support/doctor-evidence.ts';
import { TABLE_TEXTS } from '../../talos/documents/table-texts.ts';
import { diagnose, requestedCures } from '../diagnose.ts';
import { remedyText } from '../remedy.ts';
import { RULES } from '../rules/all.ts';
import { pathOf } from './trace.ts';
import { cureKey } from './undo.ts';
import { effectOf } from '../../talos/settings/table.ts';
import { nameOfSpelling } from '../../talos/settings/setting.ts';

test('every rule whose fix is an edit of the file says which settings or objects can be at fault', () => {
  const silent = RULES.filter(({ find, settings, objects }) => find && !settings && !objects).filter(({ remedy }) =>
    [remedy]
      .flat()
      .some((part) =>
        typeof part === 'string'
          ? /\b(file|patch(es)?|config)\b/.test(part)
          : part.role === 'conditional' && part.argv[1] === 'apply',
      ),
  );

  expect(silent.map(({ id }) => id)).toEqual([]);
});

test('no rule guesses that a setting was made by hand', () => {
  const guessing = RULES.filter(({ remedy }) => remedyText(remedy).includes('--prune'));

  expect(guessing.map(({ id }) => id)).toEqual(['config-staged']);
});

test("every setting that a rule names is one of Talos'", () => {
  const words = new Set(TABLE_TEXTS['1.14'].split(/\W+/));
  const unknown = RULES.flatMap(({ settings = [] }) => settings.map(pathOf)).filter(({ document, path }) => {
    // Arguments, sysctls and the kubelet's own config have free keys.
    const keys = path
      .replace(/\b(extraArgs|extraConfig|config|sysctls|params)\..*/, '$1')
      .split('.')
      .filter(Boolean);
    return (
      keys.some((key) => !words.has(key)) ||
      effectOf({ document, path, change: 'changed' }, 'v1.14.1').kind === 'unknown'
    );
  });

  expect(unknown).toEqual([]);
});

const FORWARD = 'machine.sysctls.net.ipv4.ip_forward';
const MAX_PODS = 'machine.kubelet.extraArgs.max-pods';
const off = node({ sysctls: { 'net.ipv4.ip_forward': 0 } });
const refused = problem('crash', 'failed to parse kubelet flag: unknown flag: --pods', 'kubelet');
const notReady = inside('facts.kubernetesNode', { ready: false });

test("a kubelet that does not stop is the cause of its CNI agent's state", () => {
  const stopping = facts({ services: [{ id: 'kubelet', state: 'Stopping' }] });
  const agent = pod('kube-system/kube-flannel-c757w', 'Running', 'Node is not ready');

  expect(diagnose(evidenceWith(stopping, notReady, agent)).map(({ rule }) => rule)).toEqual(['kubelet-hangs']);
});

const differsOn = (name: string, ...differences: readonly (readonly [string, object?])[]): Change =>
  facts(
    {
      config: {
        differences: differences.map(([setting, more]) => {
          const one = { ...nameOfSpelling(setting), change: 'removed' as const, from: '0', ...more };
          return { ...one, effect: effectOf(one, 'v1.13.9') };
        }),
      },
    },
    name,
  );
const differs = (...differences: readonly (readonly [string, object?])[]): Change => differsOn('w-1', ...differences);
const inFileOf = (name: string, ...settings: readonly (readonly [string, object?])[]): Change =>
  inside(
    'wanted',
    {
      settings: settings.map(([setting, more], index) => ({
        ...nameOfSpelling(setting),
        where: `cluster.yaml:${17 + index}`,
        ...more,
      })),
    },
    name,
  );
const inFile = (...settings: readonly (readonly [string, object?])[]): Change => inFileOf('w-1', ...settings);
/** As the doctor has it for nodes that match a file without such settings. */
const examined = all(
  planes((name) => all(differsOn(name), inFileOf(name))),
  differs(),
  inFile(),
);

const WHOLE = { from: undefined };
const corednsDown = (message: string): Change =>
  all(
    kube({ workloads: [{ name: 'coredns', desired: 2, ready: 0 }] }),
    pod('kube-system/coredns-1', 'CrashLoopBackOff', message),
  );
const edited = (object: string, more = {}): Change =>
  cluster({ changedObjects: [{ object, editedBy: 'kubectl-edit', ...more }] });
const kubeletImage = (from: string, to: string): Change =>
  all(
    problem('pull', `failed to resolve reference "a.test/kubelet:${from}": not found`),
    differs([
      'machine.kubelet.image',
      { change: 'changed', from: `a.test/kubelet:${from}`, to: `a.test/kubelet:${to}` },
    ]),
  );
const CILIUM = { addon: { name: 'cni', product: 'cilium' } };
const ciliumCrashes = pod('kube-system/cilium-x7k2p', 'CrashLoopBackOff', 'fatal');
const advertised = kube({
  services: [
    {
      name: 'default/kubernetes',
      clusterIps: ['10.96.0.1'],
      ready: ['10.0.4.11', '10.0.4.12', '10.0.4.99'],
      podNodes: [],
      ports: [],
    },
  ],
});

const quota = kube({
  refusals: [{ object: 'Deployment a/b', by: 'controller', message: 'exceeded quota: small, used' }],
});

test.each<[string, string, Change, RegExp]>([
  [
    'in the file',
    'forwarding-off',
    all(off, inFile([FORWARD])),
    /^The cluster file sets .*ip_forward` \(cluster.yaml:17\).* `ichor apply`\.$/,
  ],
  [
    'a hand edit',
    'forwarding-off',
    all(off, differs([FORWARD])),
    /To remove it, run `ichor apply --prune`\. Before that run, `ichor plan --prune` shows/,
  ],
  [
    'a document added by hand',
    'forwarding-off',
    all(off, differs(['SysctlConfig', WHOLE])),
    /not have `SysctlConfig`.*--prune/,
  ],
  [
    'a hand edit beside another one',
    'forwarding-off',
    all(off, differs([FORWARD], ['machine.env.A'], ['machine.env.B', { mayGo: true }])),
    /`ichor apply --prune`.*what else it changes or removes/,
  ],
  [
    'a hand edit beside one on another node',
    'forwarding-off',
    all(off, differs([FORWARD]), differsOn('cp-1', ['machine.env.A'])),
    /--prune --node w-1`.*`ichor plan --prune --node w-1`/,
  ],
  [
    'a hand edit that a node without the symptom has too',
    'forwarding-off',
    all(off, differs([FORWARD]), differsOn('cp-1', [FORWARD])),
    /is set on (w-1 cp-1|cp-1 w-1)\. To remove it, run `ichor apply --prune`/,
  ],
  [
    'a hand edit with another value on another node',
    'forwarding-off',
    all(off, differs([FORWARD]), differsOn('cp-1', [FORWARD, { from: '1' }])),
    /--prune --node w-1`/,
  ],
  [
    'a hand edit while another node is down',
    'forwarding-off',
    all(off, differs([FORWARD]), port('no-host', 'cp-3')),
    /--prune --node w-1`/,
  ],
  [
    'deleted from the file',
    'forwarding-off',
    all(off, differs([FORWARD, { mayGo: true }])),
    /To remove it, run `ichor apply`/,
  ],
  [
    "the file's key, overwritten by hand",
    'forwarding-off',
    all(off, inFile([FORWARD]), differs([FORWARD, { change: 'changed', to: '1' }])),
    /To correct it, run `ichor apply`\..* what you must confirm\.$/,
  ],
  [
    'a default of Talos, overwritten by hand',
    'forwarding-off',
    all(off, differs([FORWARD, { change: 'changed', isDefault: true }])),
    /To correct it, run `ichor apply`/,
  ],
  ["a control plane's closed API", 'talos-api-closed', port('refused', 'cp-3'), /^(?!.*worker).*console/],
  ["a worker's closed API", 'talos-api-closed', port('refused'), /port 50001/],
  [
    'the closed API of a worker whose Node is Ready',
    'talos-api-closed',
    all(
      port('refused'),
      kube({ nodes: [{ name: 'w-1', allocatable: {}, conditions: [{ type: 'Ready', status: 'True' }] }] }),
    ),
    /^(?!.*ISO).*port 50001.*clock/,
  ],
  ['a closed API beside nodes that run', 'talos-api-closed', port('refused'), /^(?!.*wipe)/],
  ['in no config', 'forwarding-off', off, /^No config sets it/],
  [
    'an earlier address of the node',
    'api-advertised-wrongly',
    advertised,
    /^No config sets that address\..* `ichor talosctl cp-3 -- restart -k kube-system\/kube-apiserver-cp-3`\.$/,
  ],
  [
    'an earlier address of the node, without a cluster file',
    'api-advertised-wrongly',
    all(advertised, cluster({ accessFlags: ['--talosconfig', 'tc'] })),
    /^No config sets that address\..* `talosctl --talosconfig tc -n 10.0.4.13 restart -k kube-system\/kube-apiserver-cp-3`\.$/,
  ],
  [
    'in the file, beside an innocent hand edit',
    'kubelet-bad-setting',
    all(refused, inFile(['machine.kubelet.extraArgs.v'], ['machine.kubelet.extraArgs.pods']), differs([MAX_PODS])),
    /^The cluster file sets `machine.kubelet.extraArgs.pods` \(cluster.yaml:18\)\. [^`]*`ichor apply`\.$/,
  ],
  [
    'either in the file or a hand edit',
    'kubelet-bad-setting',
    all(refused, inFile(['machine.kubelet.extraArgs.v']), differs([MAX_PODS])),
    /--prune.* If the problem persists, correct `machine.kubelet.extraArgs.v` \(cluster.yaml:17\)/,
  ],
  [
    "perhaps a hand edit, while the file's settings are not read",
    'kubelet-bad-setting',
    all(refused, inside('wanted', { settings: undefined }), differs([MAX_PODS])),
    /^The config of w-1 .* If that change caused the problem, run `ichor apply --prune`.* Otherwise run `ichor doctor`\.$/,
  ],
  [
    'no edit of the file that is not applied yet',
    'kubelet-bad-setting',
    all(
      refused,
      inside('wanted', { settings: undefined }),
      differs([MAX_PODS, { change: 'changed' }]),
      cluster({
        pending: {
          nodes: [{ name: 'w-1', settings: [nameOfSpelling(MAX_PODS)] }],
          newNodes: [],
          removedNodes: [],
          newAddons: [],
          changes: [],
        },
      }),
    ),
    /^(?!.*that change caused)/,
  ],
  [
    'in the file with a secret, which only seems to differ',
    'kubelet-bad-setting',
    all(
      refused,
      inFile(['machine.kubelet.extraArgs.pods', { hasSecret: true }]),
      differs(['machine.kubelet.extraArgs.pods', { change: 'changed', to: '1500' }]),
    ),
    /^The cluster file sets/,
  ],
  [
    'a hand edit that no run undoes',
    'duplicate-hostname',
    all(
      inside('facts.identity', { hostname: 'cp-1' }),
      differs(['HostnameConfig.hostname', { change: 'changed', from: 'cp-1' }]),
    ),
    /`ichor plan` shows/,
  ],
  [
    'a list whose entries were replaced by hand',
    'dns-fails',
    all(
      node({ dnsError: 'i/o timeout', resolvers: { servers: ['10.0.4.13'], layer: 'configuration' } }),
      differs(
        ['machine.network.nameservers[0]', { from: '10.0.4.13' }],
        ['machine.network.nameservers[1]', { change: 'added', from: undefined, to: '10.0.4.1' }],
      ),
    ),
    /^The config of w-1 differs from the cluster file in `\S+\[0]`, `\S+\[1]`/,
  ],
  [
    'one hand edit behind two problems',
    'kubelet-bad-setting',
    all(
      refused,
      problem('crash', 'exited: --pods', 'kubelet', 'cp-1'),
      ...['w-1', 'cp-1'].map((name) => differsOn(name, ['machine.kubelet.extraArgs.pods'])),
    ),
    /^(?!.*another problem).*--prune/,
  ],
  [
    'one of two hand edits',
    'forwarding-off',
    all(off, refused, differs([FORWARD], ['machine.kubelet.extraArgs.pods'])),
    /--prune`\. That run is also meant to undo `machine.kubelet.extraArgs.pods`, for another problem\./,
  ],
  [
    'a hand edit that its rule does not list',
    'node-not-ready',
    all(notReady, differs(['machine.udev.rules'])),
    /shows the kubelet log\. .*`ichor apply --prune`/,
  ],
  [
    'an image that was set by hand',
    'image-not-found',
    kubeletImage('v1.36.33', 'v1.36.3'),
    /`ichor talosctl w-1 -- patch machineconfig --patch '\{"machine":\{"kubelet":\{"image":"a.test\/kubelet:v1.36.3"\}\}\}'`/,
  ],
  [
    'the running image, before an upgrade',
    'image-not-found',
    kubeletImage('v1.36.3', 'v1.36.4'),
    /^Correct the image[^`]*$/,
  ],
  [
    "a pod's image, beside a pending upgrade",
    'image-not-found',
    all(
      pod('a/b', 'ErrImagePull', 'failed to resolve reference "c": not found'),
      differs(['machine.kubelet.image', { change: 'changed', from: 'kubelet:v1' }]),
    ),
    /^Correct the image[^`]*$/,
  ],
  [
    "an edit of Talos' Corefile",
    'coredns-down',
    all(corednsDown('Corefile:3 - Error'), edited('ConfigMap kube-system/coredns')),
    /get configmap\/coredns -o yaml` as a copy.*delete configmap\/coredns`, then `ichor apply`, then `[^`]*restart deployment coredns`\. To keep the edit instead: Correct the Corefile/,
  ],
  [
    'an edit that needs a restart after it is undone',
    'dns-forward-fails',
    all(...(CLUSTER_SERVICE_CASES['dns-forward-fails'] ?? []).slice(0, 1), edited('ConfigMap kube-system/coredns')),
    /`ichor apply`\. Then run `[^`]*restart deployment coredns`\. To keep the edit instead: .* Then run /,
  ],
  [
    "an edit of Talos' Deployment",
    'coredns-down',
    all(corednsDown('panic'), edited('Deployment kube-system/coredns')),
    /To undo that, run `kubectl -n kube-system rollout undo deployment\/coredns`\. If the problem persists/,
  ],
  [
    'something else than an edited Corefile',
    'coredns-down',
    all(corednsDown('panic'), edited('ConfigMap kube-system/coredns')),
    /^`kubectl -n kube-system describe/,
  ],
  [
    "an edit of an add-on's object",
    'cni-fails',
    all(ciliumCrashes, edited('ConfigMap kube-system/cilium-config', CILIUM)),
    /run `ichor apply --confirm overwrite:addon\/cni`/,
  ],
  [
    "an add-on's deleted object",
    'cni-fails',
    all(ciliumCrashes, edited('ClusterRole cilium', { ...CILIUM, editedBy: undefined })),
    /^The cluster lacks ClusterRole cilium\. Run `ichor apply`/,
  ],
  [
    "a user's object",
    'pods-refused',
    all(quota, differs(['machine.env.A'])),
    /`kubectl -n a delete resourcequota\/small`\. `kubectl -n a rollout restart deployment\/b`[^`]*$/,
  ],
  [
    'an object of an inline manifest',
    'pods-refused',
    all(quota, inFileOf('cp-1', ['cluster.inlineManifests[0].contents', { objects: ['ResourceQuota a/small'] }])),
    /delete resourcequota\/small`.*\(cluster.yaml:17\)/,
  ],
])('a cause that is %s gets its own advice', (...[, rule, change, remedy]) => {
  expect(diagnose(evidenceWith(examined, change)).find((cause) => cause.rule === rule)?.remedy).toMatch(remedy);
});

test.each([
  ['error merging arguments: extra arg "container-runtime" is not allowed', 0, true],
  ['error merging arguments: extra arg "container-runtime" is not allowed', 600_000, false],
  ['error creating kubelet configuration: unknown field "maxPod"', 0, true],
  ['error getting node IPs: context canceled', 0, false],
])("beside a running kubelet, Talos' error %j from %i ms ago is a bad setting: %s", (error, ageMs, isBad) => {
  const line = `controller failed ${JSON.stringify({ controller: 'k8s.KubeletSpecController', error })}`;
  const byHand = differs(['machine.kubelet.extraArgs.container-runtime']);

  const causes = diagnose(evidenceWith(examined, byHand, log('controller-runtime', line, ageMs)));

  expect(causes.filter(({ rule }) => rule === 'kubelet-bad-setting').map(({ remedy }) => remedy)).toEqual(
    isBad ? [expect.stringContaining('`ichor apply --prune`')] : [],
  );
});

const etcdByHand = all(
  problem('crash', 'flag provided but not defined: -size', 'etcd', 'cp-2'),
  differsOn('cp-2', ['cluster.etcd.extraArgs.size']),
);

test('a fix without a plan is no cure, and has no consent', () => {
  const [cause] = diagnose(evidenceWith(examined, etcdByHand, cluster({ closedWindows: ['cp-2'] })));

  expect(cause?.commands?.filter(({ argv }) => argv.includes('--prune'))).toEqual([
    { role: 'conditional', argv: ['ichor', 'apply', '--prune'] },
    { role: 'inspect', argv: ['ichor', 'plan', '--prune'] },
  ]);
});

test("a plan's consent is in the text of a fix, and beside the arguments of its command", () => {
  const evidence = evidenceWith(examined, etcdByHand);
  const planned = { flags: { prunes: true, confirm: ['reboot:cp-2'] }, also: [], later: [], needsDecision: false };
  const plannedCures = Object.fromEntries(requestedCures(evidence).map((request) => [cureKey(request), planned]));

  expect(diagnose({ ...evidence, plannedCures })).toMatchObject([
    {
      remedy: expect.stringContaining('`ichor apply --prune --confirm reboot:cp-2`'),
      commands: [{ role: 'cure', argv: ['ichor', 'apply', '--prune'], confirm: ['reboot:cp-2'] }],
    },
  ]);
});

test.each<[string, Change]>([
  ['no fault', all()],
  ['a harmless hand edit', differs(['machine.env.A'])],
  ['a fault that needs an edit of the file', all(off, inFile([FORWARD]))],
])('a cluster with %s needs no plan', (_, change) => {
  expect(requestedCures(evidenceWith(examined, change))).toEqual([]);
});

test.each([
  ['shop/web-1', /^Correct the image of shop\/web-1 in the pod's manifest.*may lack it\.$/],
  ['kube-system/web-1', /Correct the image or the mirror in the cluster file/],
])('a missing image names its pod %s, and where to correct it', (name, remedy) => {
  const failed = pod(name, 'ErrImagePull', 'failed to resolve reference "c": not found');

  const causes = diagnose(evidenceWith(examined, failed, inFile(['machine.registries.mirrors'])));

  expect(causes.find(({ rule }) => rule === 'image-not-found')).toMatchObject({
    summary: expect.stringContaining(`pod ${name}: failed to resolve`),
    remedy: expect.stringMatching(remedy),
  });
});
