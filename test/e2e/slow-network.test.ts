/** The README's two commands, on real sockets and in real time, over a line with 300 ms each way that loses every first SYN. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { Sandbox } from '../support/cli.ts';
import { hasPrograms, needs } from '../support/needs.ts';

const SLOW_LINE = `${import.meta.dirname}/../support/slow-line.ts`;
const FACTORY = { name: 'factory.talos.dev', ipv4: '192.0.2.80', ipv6: '2001:db8::80' };
const MACHINES = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.14.1
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
scheduling: true
nodes:
${[1, 2, 3].map((n) => `  cp-${n}: { role: controlplane, hardware: [intel], address: 10.0.4.10${n}, mac: "00:23:24:00:00:0${n}", install: { disk: { serial: S${n} } } }`).join('\n')}
`;

const canRun =
  needs(process.getuid?.() === 0 && existsSync('/dev/net/tun'), 'needs root on Linux, for TUN devices') &&
  hasPrograms('ip', 'nft', 'python3', 'openssl');

/** A network and mount namespace that ends with the test. */
async function makeNamespace(folder: string) {
  const holder = spawn('unshare', ['-nm', 'sh', '-c', 'ip link set lo up && echo && cat']);
  onTestFinished(() => void holder.stdin.end());
  await once(holder.stdout, 'data');
  const enter = ['--target', String(holder.pid), '--net', '--mount', `--wd=${folder}`];
  return { pid: holder.pid, enter, sh: (script: string) => execFileSync('nsenter', [...enter, 'sh', '-ec', script]) };
}

it.runIf(canRun)('init --discover and apply create a cluster', { timeout: 420_000 }, async () => {
  const sandbox = new Sandbox();
  onTestFinished(() => sandbox.remove());
  const laptop = await makeNamespace(sandbox.folder);
  const site = await makeNamespace(sandbox.folder);
  writeFileSync(sandbox.path('machines.yaml'), MACHINES);
  writeFileSync(sandbox.path('hosts'), `${FACTORY.ipv4} ${FACTORY.name}\n${FACTORY.ipv6} ${FACTORY.name}\n`);

  // All of the subnet is local to the site. Without resets, its unused addresses are as silent as on a LAN.
  site.sh(`openssl req -x509 -newkey ed25519 -nodes -keyout tls.key -out tls.crt -subj /CN=${FACTORY.name} 2>&1
    ip address add 10.0.4.1/24 dev lo; ip address add ${FACTORY.ipv4} dev lo
    nft 'add table site; add chain site out { type filter hook output priority 0; }; add rule site out tcp sequence 0 drop'`);
  const line = spawn('nsenter', [...site.enter, process.execPath, SLOW_LINE, '300', FACTORY.ipv4], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void line.stdin.end());
  let lost = '';
  await once(
    line.stdout.on('data', (text) => (lost += text)),
    'data',
  );
  site.sh(`ip link set near netns ${laptop.pid}; ip link set far up; ip route add 10.0.9.2 dev far`);

  // The laptop has an IPv6 address but no route, so the factory's name gives two addresses of which one works.
  laptop.sh(`ip address add 10.0.9.2 dev near; ip address add fd00::2 dev near; ip link set near up; ip route add default dev near
    mount --bind hosts /etc/hosts`);
  const simulator = sandbox.start(['sim', 'machines.yaml', '--real-addresses', '--control', '--speed', '20'], {}, [
    'nsenter',
    ...site.enter,
  ]);
  onTestFinished(() => void simulator.process.kill());
  simulator.process.stdin?.write('{"do":"settle"}\n');
  await simulator.waitFor('"ok":true');
  const ichor = (args: string) => {
    line.stdin.write('\n');
    const running = sandbox.start(args.split(' '), { NODE_EXTRA_CA_CERTS: sandbox.path('tls.crt') }, [
      'nsenter',
      ...laptop.enter,
    ]);
    onTestFinished(() => void running.process.kill());

    return running.ended;
  };

  const init = await ichor('init --discover --subnet 10.0.4.0/24 --yes --machines 3 --vip 10.0.4.10');
  expect(init.code, init.stdout + init.stderr).toBe(0);
  const apply = await ichor('apply --yes');

  expect(apply.code, apply.stdout + apply.stderr).toBe(0);
  expect(apply.stdout + apply.stderr).toContain(' is up');
  expect(readFileSync(sandbox.path('cluster.yaml'), 'utf8').match(/role: controlplane/g)).toHaveLength(3);
  expect(lost).toContain(`lost ${FACTORY.ipv4}:443`);
  expect(lost).toContain('lost 10.0.4.10:6443');
});
