/** The scripts of `ichor doctor --probe` in real busybox, with dnsmasq and packet filters, in namespaces that have only loopback. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { CLIENT_SCRIPT, PORTS_SCRIPT, SERVER_SCRIPT } from '../../src/health/pod-probe/manifests.ts';
import { noteSkip } from '../support/real.ts';

const NAMESPACES = ['--net', '--mount', '--pid', '--kill-child'];
const canRun = spawnSync('unshare', [...NAMESPACES, 'which', 'busybox', 'dnsmasq', 'nft']).status === 0;
if (!canRun) noteSkip('needs root, busybox, dnsmasq and nft: run `npm run test:setup`');

const POD = `ip link set lo up mtu 1500
mount -t tmpfs tmpfs /tmp
cd /tmp
mkdir bin
busybox --install -s bin
printf 'search kube-system.svc.home.test svc.home.test lan.test\\nnameserver 127.0.0.10\\noptions ndots:5\\n' > resolv.conf
mount --bind resolv.conf /etc/resolv.conf
dnsmasq --conf-file=/dev/null --pid-file= --no-resolv --local=/$ZONE/ --host-record=probe.kube-system.svc.home.test,$RECORD $WILDCARD
nft "add table ip fault; add chain ip fault one { type filter hook input priority 0; }; add rule ip fault one $FILTER"
pod() { setpriv --reuid=65534 env PATH=/tmp/bin sh -c "$1"; }
pod "$SERVER_SCRIPT" > /dev/null 2>&1 &
pod "$CLIENT_SCRIPT" || echo "exit $?"`;

test.skipIf(!canRun).concurrent.each([
  ['nothing', {}, []],
  ['a silent pod', { FILTER: 'ip daddr 127.0.0.2 drop' }, ['pod:w-1']],
  ['lost large packets', { FILTER: 'ip saddr 127.0.0.2 meta length > 1000 drop' }, ['large:w-1']],
  ['silent Services', { FILTER: 'ip daddr 127.0.0.3-127.0.0.10 drop' }, ['api', 'dns', 'service']],
  ['a missing upstream resolver', { ZONE: 'home.test' }, ['upstream']],
  ['a wildcard in a search domain', { WILDCARD: '--address=/lan.test/127.0.0.30' }, ['address']],
  ['a wrong record', { RECORD: '127.0.0.33' }, ['address']],
  ['only pods, if it gets no Service', { SERVICE: '', FILTER: 'ip daddr 127.0.0.2-127.0.0.10 drop' }, ['pod:w-1']],
  [
    'nothing if one name server answers',
    { NAME_SERVERS: '127.0.0.2 127.0.0.10', FILTER: 'ip daddr 127.0.0.2 udp dport 53 drop' },
    [],
  ],
  ['silent name servers', { NAME_SERVERS: '127.0.0.2', FILTER: 'ip daddr 127.0.0.2 udp dport 53 drop' }, ['outside']],
  ['no open port', { CLIENT_SCRIPT: PORTS_SCRIPT }, []],
  ['a filtered port', { CLIENT_SCRIPT: PORTS_SCRIPT, FILTER: 'ip daddr 127.0.0.2 drop' }, ['10250']],
])('the client reports %s', async (_, fault, failed) => {
  const env = {
    PATH: process.env['PATH'],
    HOSTNAME: 'client',
    SERVER_SCRIPT,
    CLIENT_SCRIPT,
    PEERS: 'cp-1=http://127.0.0.1:8080 w-1=http://127.0.0.2:8080',
    PORTS: 'pod,127.0.0.1,8080 10250,127.0.0.2,8080 six,::1,8080',
    SERVICE: 'http://127.0.0.3:8080',
    ADDRESS: '127.0.0.3',
    RECORD: '127.0.0.3',
    NAME: 'probe.kube-system',
    KUBERNETES_SERVICE_HOST: '127.0.0.4',
    KUBERNETES_SERVICE_PORT: '8080',
    FILTER: 'accept',
    ZONE: '#',
    ...fault,
  };

  const { stdout } = await promisify(execFile)('unshare', [...NAMESPACES, 'sh', '-ec', POD], { env });

  expect(stdout.split('\n').filter(Boolean).toSorted()).toEqual(
    failed.length === 0 ? [] : ['exit 1', ...failed.map((name) => `failed ${name}`)],
  );
});
