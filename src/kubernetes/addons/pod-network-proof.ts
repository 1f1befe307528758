/** Tests pod-to-pod TCP between nodes. A ready CNI agent does not prove that tunnels and firewalls pass traffic. */
import { isIPv6 } from 'node:net';
import { map, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { testPod } from './test-pod.ts';
import type { Proof } from './proof.ts';

const PORT = 8080;
/** With more nodes than this, each node tests only the next one, since the number of pairs grows quadratically. */
const MAX_NODES_FOR_ALL_PAIRS = 20;

export function podNetworkProof(nodes: readonly string[], image: string): Proof {
  const ordered = nodes.toSorted();
  return {
    name: 'cni',
    rounds: [
      () =>
        ordered.map((node, index) =>
          testPod({
            name: `ichor-test-network-${index}`,
            image,
            script: SERVER,
            servesPort: PORT,
            spec: { nodeName: node },
          }),
        ),
      (servers) =>
        ordered.map((node, index) =>
          testPod({
            name: `ichor-test-network-from-${index}`,
            image,
            script: CLIENT,
            spec: { nodeName: node },
            container: { env: [{ name: 'TARGETS', value: targetsOf(servers, index).join(' ') }] },
          }),
        ),
    ],
  };
}

/** Targets such as `w-1=http://10.244.1.7:8080/`. In a single-node cluster the client calls the server on its own node. */
function targetsOf(servers: readonly LiveObject[], from: number): readonly string[] {
  const { length } = servers;
  const next = servers[(from + 1) % length];
  const others =
    length > 1 && length <= MAX_NODES_FOR_ALL_PAIRS
      ? servers.filter((_, index) => index !== from)
      : next === undefined
        ? []
        : [next];
  return others.map((server) => {
    const ip = text(map(server, 'status'), 'podIP') ?? '';
    return `${text(map(server, 'spec'), 'nodeName') ?? ''}=http://${isIPv6(ip) ? `[${ip}]` : ip}:${PORT}/`;
  });
}

export const SERVER: string = `mkdir -p /tmp/www && echo ok > /tmp/www/index.html && exec httpd -f -p ${PORT} -h /tmp/www`;

/**
 * The client pod's script. It retries, since a new route may take a few seconds to reach all nodes. It uses `timeout`, since Debian's BusyBox
 * crashes on `wget -T`.
 */
export const CLIENT = `silent=
for target in $TARGETS; do
  tries=0
  until timeout 3 wget -q -Y off -O /dev/null "\${target#*=}" 2> /dev/null; do
    tries=$((tries + 1))
    if [ $tries -ge 10 ]; then silent="$silent \${target%%=*}"; break; fi
    sleep 1
  done
done
[ -z "$silent" ] || { echo "pods on$silent do not answer on TCP"; exit 1; }`;
