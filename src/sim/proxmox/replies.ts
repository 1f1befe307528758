/** Builds responses in the format of the real Proxmox API. */

export interface ApiReply {
  readonly status: number;
  readonly reason: string;
  readonly body: string;
}

export type Parameters = Readonly<Record<string, string>>;

/** Proxmox answers 500 for a missing VM, not 404 (pve-guest-common AbstractConfig.pm). */
export function vmNotFoundReply(node: string, vmid: string): ApiReply {
  return refusal(500, `Configuration file 'nodes/${node}/qemu-server/${vmid}.conf' does not exist`);
}

export function data(value: unknown): ApiReply {
  return { status: 200, reason: 'OK', body: JSON.stringify({ data: value }) };
}

export function refusal(code: number, reason: string, errors?: Parameters): ApiReply {
  return { status: code, reason, body: JSON.stringify({ data: null, ...(errors === undefined ? {} : { errors }) }) };
}
