/**
 * Renders the config of an external load balancer for the Kubernetes API. The backends come from the cluster file, so nobody has to
 * maintain a second list. The balancer passes TCP through, so clients verify the API server's own certificate.
 */
import { KUBERNETES_API_PORT } from '../base/kubernetes-port.ts';
import { IchorError } from '../base/errors.ts';
import { visibleText } from '../base/visible-text.ts';
import { controlPlanes, wantedIp, type Cluster } from '../spec/model.ts';

export const BALANCERS = ['haproxy', 'nginx'] as const;
export type Balancer = (typeof BALANCERS)[number];

export interface Backend {
  readonly name: string;
  /** The IP address. An IPv6 address is in brackets. */
  readonly host: string;
}

export function backendsOf(cluster: Cluster): readonly Backend[] {
  return controlPlanes(cluster).map((node) => {
    const { name } = node;
    const ip = wantedIp(node);
    if (ip !== undefined) return { name, host: ip.includes(':') ? `[${ip}]` : ip };
    throw new IchorError('invalid-input', `${name} has no address in ${cluster.file}: a load balancer needs one`, {
      hint: 'Give the node a static address, or reserve one: `address: {reserved: IP}`.',
    });
  });
}

export function renderBalancer(cluster: Cluster, balancer: Balancer): string {
  const lines = balancer === 'haproxy' ? haproxyLines(cluster) : nginxLines(cluster);
  return `${lines.join('\n')}\n`;
}

function headLines(cluster: Cluster): readonly string[] {
  return [
    `# Kubernetes API of ${cluster.name}, generated from ${visibleText(cluster.file)} by \`ichor export balancer\`: edit that file, not this one.`,
  ];
}

/** The timeouts are long because a Kubernetes watch may be idle for hours. The API server closes watches itself. */
function haproxyLines(cluster: Cluster): readonly string[] {
  return [
    ...headLines(cluster),
    `frontend ${cluster.name}-kubernetes`,
    `    bind :::${cluster.endpoint.port} v4v6`,
    '    mode tcp',
    '    timeout client 4h',
    `    default_backend ${cluster.name}-control-planes`,
    '',
    `backend ${cluster.name}-control-planes`,
    '    mode tcp',
    '    balance leastconn',
    '    timeout connect 5s',
    '    timeout server 4h',
    '    # Checks readiness, not only the open port. The check sends no credentials, so it need not verify the server.',
    '    option httpchk GET /readyz',
    '    http-check expect status 200',
    '    default-server check check-ssl verify none inter 3s fall 3 rise 2',
    ...backendsOf(cluster).map(({ name, host }) => `    server ${name} ${host}:${KUBERNETES_API_PORT}`),
  ];
}

function nginxLines(cluster: Cluster): readonly string[] {
  return [
    ...headLines(cluster),
    '# For the `stream` module, at the top level of nginx.conf. Plain nginx cannot probe /readyz: a control plane counts as down when it does',
    '# not accept connections.',
    'stream {',
    `    upstream ${cluster.name}-control-planes {`,
    '        least_conn;',
    ...backendsOf(cluster).map(
      ({ name, host }) => `        server ${host}:${KUBERNETES_API_PORT} max_fails=2 fail_timeout=10s; # ${name}`,
    ),
    '    }',
    '    server {',
    `        listen ${cluster.endpoint.port};`,
    `        listen [::]:${cluster.endpoint.port};`,
    '        proxy_connect_timeout 5s;',
    '        proxy_timeout 4h;',
    `        proxy_pass ${cluster.name}-control-planes;`,
    '    }',
    '}',
  ];
}
