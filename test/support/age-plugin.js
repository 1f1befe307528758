// An age plugin in software (https://c2sp.org/age-plugin), as `age-plugin-soft`. It protects nothing: it masks the file key with a constant.
// With SOFT_PIN set, it asks for that PIN before it unwraps a key, as a hardware key does.
import { createInterface } from 'node:readline';

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const nextLine = async () => (await lines.next()).value ?? process.exit(0);
const masked = (key) => key.map((byte) => byte ^ 0x5a);

async function receive() {
  const [, command, ...args] = (await nextLine()).split(' ');
  let body = await nextLine();
  for (let line = body; line.length === 64; body += line) line = await nextLine();
  return { command, args, body: Buffer.from(body, 'base64') };
}

function send(words, body = '') {
  process.stdout.write(`-> ${words}\n${Buffer.from(body).toString('base64').replaceAll('=', '')}\n`);
  return receive();
}

const stanzas = [];
for (let one = await receive(); one.command !== 'done'; one = await receive()) stanzas.push(one);
const toWrap = stanzas.find(({ command }) => command === 'wrap-file-key');
const wrapped = stanzas.find(({ command, args }) => command === 'recipient-stanza' && args[1] === 'soft');
if (toWrap) await send('recipient-stanza 0 soft', masked(toWrap.body));
else if (wrapped) {
  const { SOFT_PIN: pin } = process.env;
  if (pin === undefined || String((await send('request-secret', 'PIN of the key:')).body) === pin)
    await send('file-key 0', masked(wrapped.body));
  else await send('error internal', 'wrong PIN');
}
await send('done');
