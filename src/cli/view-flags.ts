/** The flags of the web view, which `ichor ui` and `ichor watch` share. */

export const viewFlags = {
  tlsCert: {
    kind: 'parsed',
    parse: String,
    brief: 'The TLS certificate chain in PEM format, reloaded when it is renewed',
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
    brief: 'Serve the web view without TLS on a non-loopback address. Anyone on the network can then read its token',
    default: false,
  },
  allowHost: {
    kind: 'parsed',
    parse: String,
    brief: 'Additional host names for the web view, such as a proxy’s',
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
