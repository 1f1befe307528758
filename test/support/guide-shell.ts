/** The shell in which a guide's commands run: `ichor` on the PATH, a home of its own, and functions for the set-up that readers do not see. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { systemRandom } from '../../src/base/system.ts';
import { encryptSops } from '../../src/secrets/sops/file.ts';
import { PROGRAM, QUICK_MACHINES, Sandbox } from './cli.ts';
import { GUIDE_CLUSTERS } from './guide-clusters.ts';
import { rulesText } from '../../src/app/first-repository/repository.ts';

const EXAMPLES = fileURLToPath(new URL('../../examples', import.meta.url));
const AGREE = fileURLToPath(new URL('agree.js', import.meta.url));

/** Begins the output of each command. It goes past the command's own redirections, to descriptor 8. */
const MARK = '\u001E';
/** Follows the mark of a command that was asked to say everything. */
const VERBOSE = '\u001F';

const LAUNCHER = `#!/bin/sh
{ case " $* " in *' --verbose '*) printf '${MARK}${VERBOSE}' ;; *) printf '${MARK}' ;; esac >&8; } 2>/dev/null
[ "$1" = sim ] && set -- "$@" --latencies '${QUICK_MACHINES}'
exec '${process.execPath}' '${PROGRAM}' "$@"
`;

const FUNCTIONS = `
exec 8>&1
use_cluster() { cp "$TMPDIR"/prepared/"$1".yaml cluster.yaml; }
use_example() { cp -R '${EXAMPLES}'/"$1"/. .; }
edit() { sed "$@" cluster.yaml >cluster.new && mv cluster.new cluster.yaml; }
use_secrets() {
  mkdir -p ~/.config/sops/age
  cp "$TMPDIR"/prepared/keys.txt ~/.config/sops/age/
  cp "$TMPDIR"/prepared/secrets.sops.yaml "$TMPDIR"/prepared/.sops.yaml .
}
wait_for() {
  local deadline=$((SECONDS + 300))
  until "$@"; do
    [ $SECONDS -lt $deadline ] || { echo "timed out while waiting for: $*"; tail -n 30 ./*.log; exit 1; }
    sleep 0.1
  done
}
sim_answers() { grep -c '^{"v":1,"ok":' "$TMPDIR"/sim.log || true; }
sim_has_answered() {
  kill -0 $simulator || { cat "$TMPDIR"/sim.log; exit 1; }
  [ "$(sim_answers)" -gt "$1" ]
}
control() {
  local before=$(sim_answers)
  echo "$1" >&9
  wait_for sim_has_answered "$before"
  if grep '^{"v":1,"ok":false' "$TMPDIR"/sim.log; then exit 1; fi
}
settle() { control '{"do":"settle"}'; }
simulate() {
  mkfifo sim.fifo && exec 9<>sim.fifo && rm sim.fifo && : >"$TMPDIR"/sim.log
  ichor sim --world world.json --speed "\${speed:-60}" --control "$@" <&9 >>"$TMPDIR"/sim.log 2>&1 &
  simulator=$!
  control '{"do":"inspect"}'
  export ICHOR_WORLD=$PWD/world.json
}
add_network() {
  ip link set lo up && ip link add lab type veth peer name switch && ip address add "$1" dev lab &&
    ip link set switch up && ip link set lab up
}
agree_on_terminal() { ichor() { printf '${MARK}'; '${process.execPath}' '${AGREE}' "ichor $*"; }; }
bring_up() { { [ $# = 0 ] || use_cluster "$1"; } && use_secrets && simulate && ichor apply --yes; }
`;

/** A script that brings a cluster up with a plaintext bundle. It gets one, since `ichor secrets generate` takes seconds. */
const USES_PLAINTEXT = /^ichor apply --yes --plaintext$/m;

/** A script that sends real boot packets. It runs in a network namespace of its own. */
const ADDS_NETWORK = /^add_network /m;

/** True if the script needs a network namespace, and this computer cannot make one. */
export function lacksNetworkFor(script: string): boolean {
  return ADDS_NETWORK.test(script) && spawnSync('unshare', ['-Urn', 'ip', 'link']).status !== 0;
}

export interface ShellResult {
  readonly code: number | null;
  /** As a reader with real machines would see it: without the simulator's notice and the temporary folder. */
  readonly output: string;
  /** The same, for each command of Ichor without `--verbose`. */
  readonly screens: readonly string[];
}

export async function runInGuideShell(script: string): Promise<ShellResult> {
  const sandbox = new Sandbox();
  try {
    await prepare(sandbox);
    if (!USES_PLAINTEXT.test(script) || script.includes('ichor secrets generate')) rmSync(sandbox.path('secrets.yaml'));
    const { code, output } = await bash(sandbox, FUNCTIONS + script);
    const tidy = output
      .replace(new RegExp(`(?<=^|${MARK}|${VERBOSE})Simulated machines \\(.*\\n`, 'gm'), '')
      .replaceAll(sandbox.path('world.json.state'), '~/.local/state/ichor')
      .replaceAll(sandbox.path('home'), '~')
      .replaceAll(sandbox.path('state'), '~/.local/state')
      .replaceAll(`${sandbox.folder}/`, '');
    const screens = tidy.split(MARK).flatMap((text) => (text.startsWith(VERBOSE) ? [] : text.split(/^@@ \d+$/m, 1)));

    return { code, output: tidy.replaceAll(MARK, '').replaceAll(VERBOSE, ''), screens };
  } finally {
    sandbox.remove();
  }
}

async function prepare(sandbox: Sandbox): Promise<void> {
  for (const folder of ['bin', 'home', 'prepared']) mkdirSync(sandbox.path(folder));
  writeFileSync(sandbox.path('bin', 'ichor'), LAUNCHER, { mode: 0o755 });
  await sandbox.writeSecrets();
  const identity = await generateX25519Identity();
  const recipient = await identityToRecipient(identity);
  const bundle = readFileSync(sandbox.path('secrets.yaml'), 'utf8');
  const context = { file: 'secrets.sops.yaml', now: new Date(), random: systemRandom };
  const files = {
    'keys.txt': `${identity}\n`,
    '.sops.yaml': rulesText(
      { recipients: [recipient] },
      { recipients: [recipient, await identityToRecipient(await generateX25519Identity())] },
    ),
    ...Object.fromEntries(Object.entries(GUIDE_CLUSTERS).map(([name, text]) => [`${name}.yaml`, text])),
    'secrets.sops.yaml': await encryptSops(bundle, { recipients: [recipient] }, context),
  };
  for (const [name, text] of Object.entries(files))
    writeFileSync(sandbox.path('prepared', name), text, { mode: 0o600 });
}

function bash(sandbox: Sandbox, script: string): Promise<Omit<ShellResult, 'screens'>> {
  const [program = '', ...before] = [...(ADDS_NETWORK.test(script) ? ['unshare', '-Urn'] : []), 'bash'];
  const child = spawn(program, [...before, '-c', script], {
    cwd: sandbox.folder,
    env: { ...sandbox.env, PATH: `${sandbox.path('bin')}:${sandbox.env['PATH']}` },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));

  return new Promise((resolve) => child.once('close', (code) => resolve({ code, output })));
}
