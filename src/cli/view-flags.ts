/** The flags of the web view, which `ichor ui` and `ichor watch` share. */

export const viewFlags = {
  tlsCert: {
    kind: 'parsed',
    parse: String,
    brief: 'Serve with TLS: the certificate and its chain, as PEM. A renewed one is reloaded',
    optional: true,
    placeholder: 'FILE',
  },
  tlsKey: { kind: 'parsed', parse: String, brief: 'The key of that certificate', optional: true, placeholder: 'FILE' },
  insecureHttp: {
    kind: 'boolean',
    brief: 'Serve the web view without TLS beyond loopback: anyone on the network can read its token',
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
