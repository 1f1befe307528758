/** The flags of the web view, which `ichor ui` and `ichor watch` share. */

export const viewFlags = {
  tlsCert: {
    kind: 'parsed',
    parse: String,
    brief: 'The TLS certificate and its chain, as PEM; reloaded after a renewal',
    optional: true,
    placeholder: 'FILE',
  },
  tlsKey: {
    kind: 'parsed',
    parse: String,
    brief: 'The private key for --tls-cert',
    optional: true,
    placeholder: 'FILE',
  },
  insecureHttp: {
    kind: 'boolean',
    brief: 'Serve the web view without TLS on a non-loopback address: anyone on the network can read its token',
    default: false,
  },
  allowHost: {
    kind: 'parsed',
    parse: String,
    brief: 'Extra host names of the web view, such as that of a proxy',
    optional: true,
    variadic: ',',
    placeholder: 'NAME',
  },
} as const;

export interface ViewFlags {
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly insecureHttp: boolean;
  readonly allowHost?: readonly string[];
}
