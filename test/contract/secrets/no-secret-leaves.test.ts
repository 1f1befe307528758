/** Each source of the schema, and each kind of reference × each output. The canaries are resolved as for real machines, since a simulation would use sample values. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { learnClusterSecrets } from '../../../src/app/credentials/references.ts';
import { secretSourcesOf } from '../../../src/spec/secret-sources.ts';
import { CommandFolder, silentContext } from '../../support/cli-in-process.ts';
import { load, SOUND } from '../../support/cluster-file.ts';
import { OTHER_KEYS, possibleSources, SOURCE_ROWS } from '../../support/secret-sources.ts';
import type { Environment } from '../../../src/app/environment/environment.ts';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { ROUTES } from '../../../src/server/ui/view.ts';
import { parseObjectPath, KINDS as BUILT_IN_KINDS } from '../../../src/sim/cluster/kinds.ts';
import { standInManifests } from '../../../src/sim/cluster/stand-ins.ts';
import { writeObject } from '../../../src/sim/cluster/written-objects.ts';
import { object, prerequisites } from '../../support/foreign-addons.ts';
import { watchedFleet } from '../../support/watched-fleet.ts';
import { execSync } from 'node:child_process';

/** Every canary contains this, also in base64 (`Y2FuYXJ5`). */
const CANARY = /canary\d|Y2FuYXJ5/;
const REFERENCES = {
  env: (name: string) => `{ env: ${name} }`,
  file: (name: string) => `{ file: ${name}.txt }`,
  sops: (name: string) => `{ sops: "values.sops.yaml#${name}" }`,
  exec: (name: string) => `{ exec: [/bin/cat, ${name}.txt] }`,
};
const HELM_RELEASES = {
  apiVersion: 'helm.toolkit.fluxcd.io/v2',
  kind: 'HelmRelease',
  plural: 'helmreleases',
  short: [],
  isNamespaced: true,
};
const PATCHES = `patches:
  - machine: { certSANs: ["talos.\${DOMAIN}"], sysctls: { kernel.domainname: "\${DOMAIN}" } }
  - { apiVersion: v1alpha1, kind: KubeNodeConfig, labels: { site: "\${DOMAIN}" }, annotations: { "\${DOMAIN}/owner": me } }
`;
function asReal(environment: Environment): Environment {
  const { simulated: _, ...real } = environment;
  return real;
}

async function homeLab(kind: keyof typeof REFERENCES, more = '') {
  const fleet = await watchedFleet({ home: 1 }, { change: (text) => `${text}scheduling: true\n` });
  const env: Record<string, string> = { SOPS_AGE_KEY: await generateIdentity() };
  const options = { env, around: asReal };
  const read = (name: string): string => readFileSync(join(fleet.folder, name), 'utf8');
  const type = async (words: string) => {
    const lines: string[] = [];
    const exit = await fleet.start(words, { ...options, onLine: (line) => lines.push(line) }).ended();
    return { exit, text: lines.join('\n') };
  };
  const ichor = async (words: string, exit: number): Promise<string> => {
    const result = await type(`${words} -f clusters/home.yaml`);
    expect(result.exit, `${words}\n${result.text}`).toBe(exit);
    expect.soft(result.text, words).not.toMatch(CANARY);
    return result.text;
  };
  const setValues = async (values: Record<string, string>): Promise<void> => {
    if (kind === 'env') Object.assign(env, values);
    for (const [name, value] of Object.entries(values)) fleet.write(`clusters/${name}.txt`, `${value}\n`);
    fleet.write(
      'clusters/values.sops.yaml',
      Object.entries(values)
        .map(([name, value]) => `${name}: "${value}"\n`)
        .join(''),
    );
    const recipient = await identityToRecipient(env['SOPS_AGE_KEY'] ?? '');
    expect(await type(`secrets encrypt clusters/values.sops.yaml --age ${recipient}`)).toMatchObject({ exit: 0 });
  };
  fleet.write(
    'clusters/home.yaml',
    `${fleet.texts['home']}variables: { DOMAIN: ${REFERENCES[kind]('DOMAIN')} }\n${more}${PATCHES}`,
  );
  const simulation = fleet.simulation('home');

  /** The journal, notes and records on this computer. */
  const state = (): string =>
    readdirSync(join(fleet.folder, 'state'), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'utf8'))
      .join('\n');

  return { ...fleet, options, read, type, ichor, setValues, simulation, state };
}

const KINDS = Object.keys(REFERENCES) as (keyof typeof REFERENCES)[];

const secretWith = (password: string): string =>
  `apiVersion: v1\nkind: Secret\nmetadata: { name: login, namespace: default }\nstringData:\n  username: operator\n  password: ${password}\n`;

test('every source of the schema has a row', () => {
  expect([...Object.keys(SOURCE_ROWS), ...Object.keys(OTHER_KEYS)].toSorted()).toEqual(possibleSources().toSorted());
});

test.each(Object.entries(SOURCE_ROWS).flatMap(([key, rows]) => rows.map((row) => ({ key, ...row }))))(
  'the source $key is known before any command uses it (%#)',
  async ({ keys, isLocal = false, mayBeClear = false }) => {
    const folder = new CommandFolder();
    onTestFinished(() => folder.remove());
    const env = { CANARY: 'canary4-Zq81', SOPS_AGE_KEY: await generateIdentity() };
    const secret = secretWith(env.CANARY);
    const text = keys.startsWith(' ') ? SOUND.replace('network:\n', `$&${keys}\n`) : `${SOUND}${keys}\n`;
    const { understood: cluster, findings } = await load({ 'cluster.yaml': text, 'canary.yaml': secret });
    if (cluster === undefined) throw new Error(JSON.stringify(findings));

    const shown = async (): Promise<string> => {
      const { context } = silentContext(folder.path(), env);
      await learnClusterSecrets(context, cluster);
      return context.redactor.redact(`operator quoted ${env.CANARY}`);
    };
    const hidden = 'operator quoted <redacted>';

    expect(JSON.stringify(secretSourcesOf(cluster))).toMatch(/CANARY|canary\.yaml/);
    writeFileSync(folder.path('canary.yaml'), secret);
    if (mayBeClear) expect(await shown()).toBe(hidden);
    const recipient = await identityToRecipient(env.SOPS_AGE_KEY);
    await folder.run(['secrets', 'encrypt', 'canary.yaml', '--age', recipient], env);
    expect(readFileSync(folder.path('canary.yaml'), 'utf8')).not.toMatch(CANARY);

    // A BMC's login may come from a password manager, which must not prompt for a command that does not need it.
    expect((await shown()) === hidden).toBe(!isLocal);
  },
);

test.each(KINDS)('a variable from %s reaches the node and no output, and what was saved still works', async (kind) => {
  const { ichor, type, read, setValues, simulation, state } = await homeLab(kind);
  await setValues({ DOMAIN: 'canary1.example' });

  for (const words of ['plan --out plan.json', 'plan --verbose', 'plan -o json', 'plan -o markdown', 'apply --dry-run'])
    expect(await ichor(words, 2), words).toContain('redacted');
  expect(await ichor('apply --plan plan.json', 0)).toContain('talos.<redacted>');
  expect(JSON.stringify(simulation.world())).toContain('talos.canary1.example');

  await ichor('render', 0);
  expect(await ichor('import live node-0', 0)).toContain('has no setting that is missing');
  await ichor('status -o json --out seen.json', 0);
  await ichor('plan --offline --observation seen.json', 0);
  expect((await type('render --show-secrets -f clusters/home.yaml')).text).toContain('talos.canary1.example');

  // The former value is as secret as the new one.
  await setValues({ DOMAIN: 'canary2.example' });
  await ichor('plan --verbose', 2);
  await ichor('apply --yes -o json', 0);
  await ichor('plan', 0);

  const written = Object.entries(simulation.view('node-0').cluster?.kubernetes.written ?? {});
  const records = JSON.stringify(written.filter(([key]) => key.includes('ichor')));
  expect(records).toContain('ichor-applied');
  expect(state()).toContain('talos.<redacted>');
  for (const text of [read('plan.json'), read('seen.json'), state(), records]) expect(text).not.toMatch(CANARY);
});

test('a variable that leaves the file together with its uses stays hidden', async () => {
  const { ichor, setValues, write, read, texts, state } = await homeLab('env');
  await setValues({ DOMAIN: 'canary1.example' });
  await ichor('apply --yes', 0);
  write('clusters/home.yaml', read('clusters/home.yaml').replace(PATCHES, ''));
  expect(await ichor('import live node-0', 0)).toContain('was not changed');

  write('clusters/home.yaml', texts['home'] ?? '');

  expect(await ichor('plan --out plan.json', 2)).toContain('talos.<redacted>');
  await ichor('apply --plan plan.json', 0);
  expect(read('plan.json') + state()).not.toMatch(CANARY);
});

test('a variable within a list entry stays hidden when it changes, and when it leaves the file', async () => {
  const { ichor, setValues, write, read, texts } = await homeLab('env');
  const rule = '{ level: None, users: ["${DOMAIN}"] }';
  const patches = `patches: [{ apiVersion: v1alpha1, kind: KubeAuditPolicyConfig, configuration: { apiVersion: audit.k8s.io/v1, kind: Policy, rules: [${rule}] } }]\n`;
  const use = async (DOMAIN: string): Promise<void> => {
    await setValues({ DOMAIN });
    write('clusters/home.yaml', read('clusters/home.yaml').replace(PATCHES, patches));
  };
  const REMOVAL = /(?:remove|without) .*users: \[<redacted>\]/;
  await use('canary1.example');
  await ichor('apply --yes', 0);

  await use('canary2.example');
  expect(await ichor('plan', 2)).toMatch(REMOVAL);
  write('clusters/home.yaml', texts['home'] ?? '');
  expect(await ichor('plan', 2)).toMatch(REMOVAL);
});

test('a read-back that fails quotes no variable, and the next run finishes', async () => {
  const { ichor, setValues, simulation } = await homeLab('env');
  await setValues({ DOMAIN: 'canary1.example' });
  await ichor('apply --yes', 0);
  await setValues({ DOMAIN: 'canary2.example' });
  simulation.fault('node-0', { kind: 'config-ignored' });

  expect(await ichor('apply --yes', 3)).toMatch(/FAILED.*<redacted>/);
  await ichor('plan --verbose', 2);
  await ichor('reboot node-0 --yes --confirm reboot:node-0', 0);
  await ichor('apply --yes', 0);
});

test('a backup of a cluster with variables is restored', async () => {
  const { ichor, setValues } = await homeLab('file');
  await setValues({ DOMAIN: 'canary1.example' });
  await ichor('apply --yes', 0);
  const [path] = /[^\s"]*backups\/home[^\s"]+/.exec(await ichor('backup --plaintext --to backups', 0)) ?? [];

  await ichor(`restore ${path} --yes --confirm erase:node-0,overwrite:etcd`, 0);
  await ichor('plan', 0);
});

test('`import cluster` leaves no Helm value where Git would add it', async () => {
  const { type, write, read, texts, folder, options, start } = await homeLab('env');
  write(
    'clusters/home.yaml',
    `${texts['home']}gitops: { argocd: { values: { notify: "https://chat.lan/canary1" } } }\n`,
  );
  write('new/README.md', '');
  expect(await start('apply --yes -f clusters/home.yaml').ended()).toBe(0);

  await type('talosconfig --to talosconfig -f clusters/home.yaml');
  const recipient = await identityToRecipient(options.env['SOPS_AGE_KEY'] ?? '');

  const { exit, text } = await type(
    `import cluster --talosconfig talosconfig --age ${recipient} --to new/cluster.yaml`,
  );

  expect(exit, text).toBe(0);
  expect(read('new/imported-values/argocd.yaml')).toMatch(CANARY);
  const added = execSync('git init -q && git add -A && git diff --cached', {
    cwd: join(folder, 'new'),
    encoding: 'utf8',
  });
  expect(added).toContain('values: imported-values/argocd.yaml');
  expect(added + text).not.toMatch(CANARY);
});

test.each(KINDS)('secrets from %s that the cluster quotes reach no output', async (kind) => {
  const credentials = `{ username: me, password: ${REFERENCES[kind]('GIT')} }`;
  const lab = await homeLab(
    kind,
    `gitops: { flux: { repo: "https://git.example/ops", credentials: ${credentials}, manifests: [flux.txt] } }\nbootstrap: { secrets: [login.yaml] }\n`,
  );
  const { ichor, read, simulation } = lab;
  lab.write(
    'clusters/flux.txt',
    standInManifests('https://github.com/fluxcd/flux2/releases/download/v2.8.8/install.yaml', 'kube-system'),
  );
  lab.write('clusters/login.yaml', secretWith('canary7-Zq81-chain'));
  await lab.setValues({ DOMAIN: 'canary1.example', GIT: 'canary2 p@ss' });
  await ichor('apply --yes', 0);
  const token = parseBundle(read('clusters/home.secrets.yaml')).secrets.bootstraptoken;
  const message = `quoted ${token} canary1.example canary2 p@ss canary2%20p%40ss ${btoa('canary2 p@ss')} https://u:canary3@host canary7-Zq81-chain`;
  const status = { conditions: [{ type: 'Ready', status: 'False', reason: 'InstallFailed', message }] };
  const failing = object('HelmRelease flux-system/web', { spec: {}, status });

  for (const [place, one] of [
    ['apiextensions.k8s.io/v1/customresourcedefinitions', prerequisites(failing).at(-1)],
    ['helm.toolkit.fluxcd.io/v2/namespaces/flux-system/helmreleases', failing],
  ] as const) {
    const path = parseObjectPath(`/apis/${place}/${one?.metadata.name}`, [...BUILT_IN_KINDS, HELM_RELEASES]);
    expect(simulation.act('node-0', (turn) => path && writeObject(turn, path, JSON.stringify(one)))).toBeDefined();
    await lab.clock.pass(60_000);
  }

  simulation.fault('node-0', { kind: 'kernel-log', line: message });
  await lab.clock.pass(20 * 60_000);

  const outputs: Record<string, string> = {};
  for (const words of [
    'status',
    'status -o json',
    'doctor --report report.json',
    'doctor -o json',
    'apply --yes',
    'dmesg node-0',
  ])
    outputs[words] = (await lab.type(`${words} -f clusters/home.yaml`)).text;

  outputs['report'] = read('report.json');
  outputs['report, read back'] = (await lab.type('doctor --from report.json')).text;
  const watch = await lab.watch('--alert-after 0', lab.options);
  await watch.looks('home', 3);
  outputs['webhook'] = JSON.stringify(lab.receiver.requests);
  outputs['log'] = watch.lines.join('\n');
  outputs['web view'] = '';

  for (const route of Object.keys(ROUTES)) {
    const url = `http://${watch.logged('listening')[0].listen}/api/${route.replace(':cluster', 'home').replace(':id', 'node-0')}`;
    let body: string | undefined;
    void fetch(url, { headers: { authorization: 'Bearer of-a-simulated-fleet' } }).then(
      async (answer) => (body = await answer.text()),
    );
    await lab.clock.until(() => body !== undefined);
    outputs['web view'] += body;
  }

  outputs['journal and records'] = lab.state();

  for (const [name, text] of Object.entries(outputs)) expect.soft(text.includes('quoted <redacted>'), name).toBe(true);
  outputs['metrics'] = await watch.metrics();
  expect(
    Object.keys(outputs).filter((name) => CANARY.test(outputs[name] ?? '') || outputs[name]?.includes(token)),
  ).toEqual([]);
});

test.each(['1', 'home', 'node', 'live', 'config', 'apply', 'reboot', '10.20.0.77'])(
  'the value %s mangles no id, no JSON and no line to copy',
  async (value) => {
    const { ichor, read, setValues } = await homeLab('env');
    await setValues({ DOMAIN: value });

    await ichor('plan --out plan.json', 2);
    const events = (await ichor('apply --plan plan.json -o json', 0))
      .split('\n')
      .filter((line) => line.startsWith('{'));

    expect(JSON.parse(read('plan.json'))).toMatchObject({
      cluster: 'home',
      steps: [
        { id: 'probe-pods/before' },
        { id: 'change-config/node-0', node: 'node-0', impact: 'live', facts: [{ path: 'nodes/node-0/config' }] },
        { id: 'probe-pods/after' },
      ],
    });
    expect(JSON.parse(events[0] ?? '')).toMatchObject({ v: 1, cluster: 'home', command: 'ichor apply' });
    expect(await ichor('reboot node-0 --dry-run', 2)).toMatch(
      /ichor reboot node-0 -f clusters\/home.yaml.* --confirm reboot:node-0/,
    );

    await ichor('status --out seen.json', 0);
    // `1` and the cluster's own name are not hidden, so an offline plan compares them with a sample.
    if (value !== '1' && value !== 'home') await ichor('plan --offline --observation seen.json', 0);
  },
);

/** No API server answers, while the nodes and etcd run. */
function withoutKubernetes(environment: Environment): Environment {
  const { ports } = environment;
  if (ports?.kubernetes === undefined) throw new Error('the simulation has no Kubernetes port');

  const { kubernetes } = ports;
  const connect: typeof kubernetes.connect = (target, credentials) =>
    kubernetes.connect({ ...target, port: 1 }, credentials);
  return asReal({ ...environment, ports: { ...ports, kubernetes: { ...kubernetes, connect } } });
}

type Lab = Awaited<ReturnType<typeof homeLab>>;

/** Continues on a computer that has never run Ichor. */
function forgetState({ folder }: Lab): void {
  rmSync(join(folder, 'state'), { recursive: true });
}

async function importCluster(lab: Lab, to: string) {
  const recipient = await identityToRecipient(lab.options.env['SOPS_AGE_KEY'] ?? '');
  const { exit, text } = await lab.type(
    `import cluster --talosconfig talosconfig --age ${recipient} --to ${to}/cluster.yaml`,
  );
  expect(exit, text).toBe(0);

  return { text, file: lab.read(`${to}/cluster.yaml`) };
}

test('while the record cannot be read, no value that a variable may have filled is printed or imported', async () => {
  const lab = await homeLab('env');
  const { ichor, type, write, read, texts, simulation } = lab;
  const more = `  - { apiVersion: v1alpha1, kind: RegistryMirrorConfig, name: "r.\${DOMAIN}", endpoints: [{ url: "https://m.\${DOMAIN}" }] }
  - { apiVersion: v1alpha1, kind: KubeletConfig, config: { maxPods: 1234 }, extraArgs: { provider-id: "\${DOMAIN}" } }
`;
  write('clusters/home.yaml', read('clusters/home.yaml') + more);
  await lab.setValues({ DOMAIN: 'canary1.example' });
  await ichor('apply --yes', 0);
  await ichor('talosconfig --to talosconfig', 0);
  expect((await importCluster(lab, 'up')).file).not.toMatch(/canary|UNVERIFIED/i);

  simulation.fault('node-0', { kind: 'kernel-log', line: 'site is canary1.example' });
  write('clusters/home.yaml', texts['home'] ?? '');
  forgetState(lab);
  lab.options.around = withoutKubernetes;

  for (const words of ['plan --prune', 'plan --prune -o json', 'status', 'doctor', 'import live node-0'])
    expect.soft((await type(`${words} -f clusters/home.yaml`)).text, words).not.toMatch(CANARY);
  expect(await ichor('dmesg node-0', 0)).toContain('site is <digest:');

  const { text, file } = await importCluster(lab, 'down');
  expect(text + file).not.toMatch(/canary|1234/i);
  expect(text).toContain('UNVERIFIED_');

  lab.options.around = asReal;
  expect(await type('plan -f down/cluster.yaml')).toMatchObject({ exit: 0 });
});

test('a cluster that never had a variable is shown and imported as ever while Kubernetes is down', async () => {
  const lab = await homeLab('env');
  const { ichor, write, texts } = lab;
  write('clusters/home.yaml', `${texts['home']}labels: { site: plain.example }\n`);
  await ichor('apply --yes', 0);
  await ichor('talosconfig --to talosconfig', 0);
  write('clusters/home.yaml', texts['home'] ?? '');
  lab.options.around = withoutKubernetes;

  expect((await lab.type('plan -f clusters/home.yaml')).text).toContain('plain.example');
  expect((await importCluster(lab, 'down')).file).toContain('site: plain.example');
});

test.each([asReal, withoutKubernetes])(
  'a value that was sent stays out of the logs on any computer: %o',
  async (around) => {
    const lab = await homeLab('env');
    const { ichor, setValues, simulation } = lab;
    await setValues({ DOMAIN: 'canary1.example' });
    await ichor('apply --yes', 0);

    await setValues({ DOMAIN: 'canary2.example' });
    lab.options.around = around;
    await lab.type('apply --yes -f clusters/home.yaml');
    expect(JSON.stringify(simulation.world())).toContain('talos.canary2.example');

    simulation.fault('node-0', { kind: 'kernel-log', line: 'site is canary2.example' });

    await setValues({ DOMAIN: 'canary3.example' });
    lab.options.around = asReal;
    await ichor('apply --yes --prune', 0);
    forgetState(lab);

    expect(await ichor('dmesg node-0', 0)).toContain('site is <redacted>');
  },
);

test('an import’s precaution hides no ordinary word, and leaves the usual files readable', async () => {
  const lab = await homeLab('env');
  const { ichor, type, write, texts, simulation } = lab;
  const args = ['manager', '--services', '6443', 'eth0', 'canary5x'];
  const env = [{ name: 'DB_PASSWORD', value: 'sunshine' }];
  const container = { name: 'kube-vip', image: 'ghcr.io/kube-vip/kube-vip:v1.0.0', args, env };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'vip' }, spec: { containers: [container] } };
  const patches = [
    { apiVersion: 'v1alpha1', kind: 'KubeStaticPodConfig', name: 'vip', pod },
    { apiVersion: 'v1alpha1', kind: 'UdevRulesConfig', rules: ['SUBSYSTEM=="drm", GROUP="44"'] },
  ];
  write('clusters/home.yaml', `${texts['home']}patches: ${JSON.stringify(patches)}\n`);
  await ichor('apply --yes', 0);
  await ichor('talosconfig --to talosconfig', 0);
  const { file } = await importCluster(lab, 'new');
  expect(file).toContain('GROUP="44"');
  expect(await type('apply --yes -f new/cluster.yaml')).toMatchObject({ exit: 0 });

  simulation.fault('node-0', { kind: 'kernel-log', line: `${args.join(' ')} sunshine` });

  expect((await type('dmesg node-0 -f new/cluster.yaml')).text).toContain(
    'manager --services 6443 eth0 <redacted> <redacted>',
  );
});
