/** Encodes the two kinds of protobuf field that the resource specs need: length-delimited and varint. */

/** Tag, length and content of field `number`. */
export function protoField(number: number, content: string | Uint8Array): Buffer {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content;
  return Buffer.concat([Buffer.from([(number << 3) | 2]), varint(bytes.length), bytes]);
}

/** Tag and value of field `number`, an integer or an enum. */
export function protoInteger(number: number, value: number): Buffer {
  return Buffer.concat([Buffer.from([number << 3]), varint(value)]);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;

  // Use division, because disk sizes overflow JavaScript's 32-bit shifts.
  while (rest > 127) {
    bytes.push((rest % 128) + 128);
    rest = Math.floor(rest / 128);
  }

  return Buffer.from([...bytes, rest]);
}
