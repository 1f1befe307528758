// A stand-in for Vault's transit engine and for AWS KMS, on a free port that it prints. It protects nothing: a ciphertext is the key's name,
// its context and the plaintext. Like the real services, it decrypts only for the same name and context.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

const seal = (...parts) => Buffer.from(JSON.stringify(parts)).toString('base64');
function open(text, ...wanted) {
  const [plaintext, ...parts] = JSON.parse(Buffer.from(text, 'base64').toString());
  return seal(...parts) === seal(...wanted) ? plaintext : undefined;
}

function answer({ url, headers }, body) {
  const [, engine, action, name] = /^\/v1\/(.+)\/(\w+)\/([^/]+)$/.exec(url) ?? [];
  if (action === 'encrypt') return { data: { ciphertext: seal(body.plaintext, engine, name) } };
  if (action === 'decrypt') return { data: { plaintext: open(body.ciphertext, engine, name) } };

  const { Plaintext, CiphertextBlob, KeyId, EncryptionContext } = body;
  if (headers['x-amz-target'].endsWith('.Encrypt'))
    return { CiphertextBlob: seal(Plaintext, KeyId, EncryptionContext) };

  return { Plaintext: open(CiphertextBlob, KeyId, EncryptionContext) };
}

const server = createServer((request, response) => {
  void json(request).then((body) => response.end(JSON.stringify(answer(request, body))));
});
server.listen(0, '127.0.0.1', () => process.stdout.write(String(server.address().port)));
