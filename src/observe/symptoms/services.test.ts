import { expect, test } from 'vitest';
import type { ServiceInfo } from '../../talos-api/port.ts';
import { failedPull, readServiceProblems, serviceProblem, serviceWaits } from './services.ts';

const IMAGE = 'registry.k8s.io/etcd:v3.6.12';
const failure = (why: string): string => `retrying error: failed to pull image "${IMAGE}": ${why}`;
const REFUSED = failure('connection refused');

test.each([
  ['the last log line is an error', [REFUSED], `${IMAGE} cannot be pulled: connection refused`],
  ['a Bootstrap has cancelled it', [REFUSED, failure('context canceled')], undefined],
  ['the service has restarted', [REFUSED, 'service[etcd](Preparing): Running pre state'], undefined],
  ['it is now downloading', [REFUSED, `pulling image ${IMAGE}: downloading 6 layers`], undefined],
  ['etcd has its image and waits', [REFUSED, 'etcd is waiting to join the cluster, if this node'], undefined],
  ['only the image of the kubelet fails', [REFUSED.replace('etcd', 'kubelet')], undefined],
])('a pull is reported only while it is failing: %s', (_, log, expected) => {
  expect(failedPull(log, 'etcd')).toBe(expected);
});

const CRASH = String.raw`Waiting|Error running Containerd(kubelet), going to restart forever: task "kubelet" failed: exit code 1 (last log "E0101 10:00:00.1 9 run.go:72] \"command failed\"")`;
const EARLY = 'Waiting|Error running Process, going to restart forever: sandbox namespace not available yet';
const STARTED = 'Running|Started task kubelet';

const NOISE = '{"ts":1.5,"caller":"kubelet.go:9","msg":"Not starting PodCertificateRequest manager","v":0}';
const crashAfterNoise = (line: string) =>
  CRASH.replace(/last log .*/, `last log ${JSON.stringify(`${NOISE}\n${line}`)})`);

test.each([
  ['between two starts', [CRASH, STARTED, CRASH], 'kubelet keeps crashing: "command failed"'],
  ['while it briefly runs', [CRASH, STARTED, CRASH, STARTED], 'kubelet keeps crashing: "command failed"'],
  [
    'with a quoted error',
    [CRASH, CRASH.replace('")', String.raw` err=\"bad value \\\"x\\\"\"")`)],
    'kubelet keeps crashing: bad value "x"',
  ],
  [
    'with an unrelated line before its JSON error',
    [CRASH, crashAfterNoise(JSON.stringify({ ts: 2.5, caller: 'run.go:72', msg: 'command failed', err: 'bad "x"' }))],
    'kubelet keeps crashing: bad "x"',
  ],
  [
    'with an unrelated line before its plain error',
    [CRASH, crashAfterNoise('E0101 10:00:00.1 9 run.go:72] "command failed" err="bad sysctl"')],
    'kubelet keeps crashing: bad sysctl',
  ],
  ['without a last log', [CRASH, CRASH.replace(/ \(last.*/, '')], 'kubelet keeps crashing: exit code 1'],
  ['when it has exited once', [STARTED, CRASH], undefined],
  ['when it was healthy between two exits', [CRASH, 'Running|Health check successful', `${CRASH}|600`], undefined],
  [
    'when it was healthy only for a moment',
    [CRASH, 'Running|Health check successful', `${CRASH}|20`],
    'kubelet keeps crashing: "command failed"',
  ],
  ['when it was started too early', [EARLY, EARLY], undefined],
  [
    'when its sandbox never comes',
    Array.from({ length: 13 }, () => EARLY),
    'kubelet keeps crashing: sandbox namespace not available yet',
  ],
  ['when it has since been healthy', [CRASH, CRASH, STARTED, 'Running|Health check successful'], undefined],
  ['when it was started with another config', [CRASH, CRASH, 'Preparing|Running pre state', STARTED], undefined],
  ['when it has failed for good', ['Failed|no space'], 'kubelet has failed: no space'],
  ['when its pull was cancelled', ['Failed|failed to pull image: context canceled'], undefined],
])("a service's problem is derived from its events %s", (_, notes, expected) => {
  const events = notes
    .map((note) => note.split('|'))
    .map(([state = '', message = '', seconds = '0']) => ({ state, message, atMs: Number(seconds) * 1000 }));
  const service: ServiceInfo = {
    id: 'kubelet',
    state: events.at(-1)?.state ?? '',
    health: 'unknown',
    message: '',
    events,
  };

  expect(serviceProblem(service)?.message).toBe(expected);
});

test.each([
  ['before its usage text', [], { flag: 'quota' }],
  ['only until it starts with other flags', ['{"level":"fatal","msg":"discovery failed"}'], undefined],
])("etcd's refusal of a flag is found %s", async (_, later, refused) => {
  const session = { logs: () => ['flag provided but not defined: -quota', 'Usage:', '  etcd [flags]', ...later] };
  const services = [
    { id: 'etcd', state: 'Waiting', events: [CRASH, CRASH].map((message) => ({ state: 'Waiting', message })) },
  ];

  const problems = await readServiceProblems(Object.assign(Object.create(null), { session, options: {}, services }));

  expect(problems.map((problem) => problem.refused)).toEqual([refused]);
});

test('of the services that wait, only those are named that wait for no other of them', () => {
  const services = [
    ['apid', 'Running', 'Health check successful'],
    ['kubelet', 'Waiting', 'Waiting for service "cri" to be "up", network'],
    ['cri', 'Waiting', 'Waiting for volume "/var/lib" to be mounted'],
    ['etcd', 'Waiting', 'Error running Containerd(etcd), going to restart forever'],
  ].map(([id = '', state = '', message = '']): ServiceInfo => {
    return { id, state, health: 'unknown', message, events: [{ state, message, atMs: 0 }] };
  });

  expect(serviceWaits(services)).toEqual(['cri waits for volume "/var/lib" to be mounted']);
});

const FRAMES = Array.from({ length: 40 }, () => ['raft.(*node).run(0xc00036a9c0)', '\traft/node.go:352 +0xab2']).flat();
const PANIC = 'panic: tocommit(19) is out of range [lastIndex(14)]';
const JSON_FATAL = '{"level":"fatal","msg":"cannot open","error":"no space"}';

test.each([
  ['a panic', [PANIC, 'goroutine 9 [running]:', ...FRAMES], PANIC],
  ['a fatal error', [PANIC, ...FRAMES, 'fatal error: out of memory', ...FRAMES], 'fatal error: out of memory'],
  ['a fatal line before its last words', [JSON_FATAL, 'closing'], JSON_FATAL],
  ['another error after the panic of an earlier start', [PANIC, ...FRAMES, 'no such file'], 'no such file'],
])('a crash with %s is quoted by its cause', async (_, log, cause) => {
  const message = CRASH.replace(
    /last log .*/,
    `last log ${JSON.stringify(
      log
        .slice(-4)
        .join('\n')
        .replace(/^[^]*\n(?=no such)/, ''),
    )})`,
  );
  const services = [
    { id: 'etcd', state: 'Waiting', events: [message, message].map((one) => ({ state: 'Waiting', message: one })) },
  ];
  const source = { session: { logs: () => log }, options: {}, services };

  const problems = await readServiceProblems(Object.assign(Object.create(null), source));

  expect(problems.map((problem) => problem.message)).toEqual([`etcd keeps crashing: ${cause}`]);
});
