/** Parses and serializes TFTP packets (RFC 1350, options: RFC 2347). Parsing never throws. */

export type TftpPacket =
  | {
      readonly kind: 'read';
      readonly file: string;
      readonly mode: string;
      /** The requested options, by lower-case name. */
      readonly options: ReadonlyMap<string, string>;
    }
  | { readonly kind: 'write' }
  | { readonly kind: 'ack'; readonly block: number }
  | { readonly kind: 'error'; readonly code: number; readonly message: string };

export const TFTP_ERROR = { undefined: 0, notFound: 1, denied: 2, illegal: 4 } as const;

const OPCODE = { read: 1, write: 2, data: 3, ack: 4, error: 5, optionAck: 6 } as const;
/** Opcode and block number in front of each block. */
export const DATA_HEADER = 4;
/** The size limit for a read request. No firmware sends a longer one. */
const MAX_REQUEST_BYTES = 1_024;

/** Returns undefined for malformed packets and for types that only a client receives. */
export function parseTftpPacket(bytes: Uint8Array): TftpPacket | undefined {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (buffer.length < 4) return undefined;

  switch (buffer.readUInt16BE(0)) {
    case OPCODE.read:
      return parseRead(buffer);
    case OPCODE.write:
      return { kind: 'write' };
    case OPCODE.ack:
      return { kind: 'ack', block: buffer.readUInt16BE(2) };
    case OPCODE.error:
      return {
        kind: 'error',
        code: buffer.readUInt16BE(2),
        message: buffer.toString('latin1', 4, 4 + 128).replace(/\0.*$/s, ''),
      };
    default:
      return undefined;
  }
}

/** Returns an ACK's block number, or undefined for other packets. It avoids allocation, since each file causes thousands of ACKs. */
export function acknowledgedBlock(bytes: Uint8Array): number | undefined {
  if (bytes.length < 4 || bytes[0] !== 0 || bytes[1] !== OPCODE.ack) return undefined;
  return ((bytes[2] ?? 0) << 8) | (bytes[3] ?? 0);
}

function parseRead(buffer: Buffer): TftpPacket | undefined {
  if (buffer.length > MAX_REQUEST_BYTES) return undefined;

  const words = buffer.toString('latin1', 2).split('\0');
  const [file = '', mode] = words;
  if (file === '' || mode === undefined) return undefined;

  const options = new Map<string, string>();
  // Ignore unterminated text after the last zero byte.
  for (let at = 2; at + 2 < words.length; at += 2) options.set((words[at] ?? '').toLowerCase(), words[at + 1] ?? '');
  return { kind: 'read', file, mode: mode.toLowerCase(), options };
}

export function errorPacket(code: number, message: string): Uint8Array {
  return Buffer.concat([Buffer.of(0, OPCODE.error, 0, code), Buffer.from(`${message}\0`, 'latin1')]);
}

export function optionAckPacket(options: ReadonlyMap<string, string>): Uint8Array {
  const words = [...options].map(([name, value]) => `${name}\0${value}\0`).join('');
  return Buffer.concat([Buffer.of(0, OPCODE.optionAck), Buffer.from(words, 'latin1')]);
}

/** Writes the opcode and block number. The number wraps from 65535 to 0, as all current clients expect. */
export function writeDataHeader(packet: Buffer, block: number): void {
  packet.writeUInt16BE(OPCODE.data, 0);
  packet.writeUInt16BE(block & 0xff_ff, 2);
}
