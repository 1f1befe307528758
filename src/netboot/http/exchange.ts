/** HTTP requests and responses as plain data. `listener.ts` handles the network. */

export interface ConfigRequest {
  readonly method: string;
  readonly path: string;
  /** The origin that the machine used to reach this server: `https://10.0.4.2:8443`. */
  readonly origin: string;
  readonly form: URLSearchParams;
  readonly bearer?: string;
  readonly address: string;
  /** The MAC that ARP reports for `address`, if known. */
  readonly neighbour?: string;
  /** Why this computer's ARP table could not be read. */
  readonly neighbourError?: string;
}

export interface Answer {
  readonly status: number;
  readonly type?: 'application/json' | 'application/yaml' | 'text/plain';
  readonly body?: string;
  /** Called once it is known whether the whole response was sent. */
  readonly settled?: (isSent: boolean) => Promise<void>;
}

export function textAnswer(status: number, body: string): Answer {
  return { status, type: 'text/plain', body };
}

export function jsonAnswer(status: number, body: object): Answer {
  return { status, type: 'application/json', body: JSON.stringify(body) };
}
