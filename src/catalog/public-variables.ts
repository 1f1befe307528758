/** The environment variables whose values are known to be public. Any other variable may hold a credential. */

const PUBLIC_VARIABLES: ReadonlySet<string> = new Set([
  // Talos' own services. The proxies are missing, since their URLs may have credentials.
  'no_proxy',
  'NO_PROXY',
  'GRPC_GO_LOG_SEVERITY_LEVEL',
  'GRPC_GO_LOG_VERBOSITY_LEVEL',
  'GODEBUG',
  'GOGC',
  'GOMAXPROCS',
  'GOMEMLIMIT',
  'TZ',

  // Tailscale. TS_EXTRA_ARGS is missing, since `--auth-key` may be one of the arguments.
  'TS_ACCEPT_DNS',
  'TS_AUTH_ONCE',
  'TS_HOSTNAME',
  'TS_ROUTES',
  'TS_STATE_DIR',
  'TS_USERSPACE',

  // Cloudflare Tunnel, NetBird and Pangolin.
  'TUNNEL_EDGE_IP_VERSION',
  'TUNNEL_METRICS',
  'NB_ADMIN_URL',
  'NB_MANAGEMENT_URL',
  'PANGOLIN_ENDPOINT',
]);

export function isPublicVariable(name: string): boolean {
  return PUBLIC_VARIABLES.has(name);
}
