import { expect, test } from 'vitest';
import { readableSecrets, requireSealed } from './readable.ts';

const SEALED = '"ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]"';
const SOPS = '\nsops: { lastmodified: "2026-01-01T00:00:00Z" }\n';
const secret = (rest: string): string => `apiVersion: v1\nkind: Secret\n${rest}\n`;
const keysIn = (text: string, file = 'a.yaml') => readableSecrets(text, { file }).map(({ key }) => key);
const ARGO = 'metadata: { labels: { argocd.argoproj.io/secret-type: repository } }\n';

test.each([
  [secret('stringData: { a: hunter2, username: me }'), 'stringData.a'],
  [secret('stringData: { pin: 1234 }'), 'stringData.pin'],
  [secret('stringData: { a: $ecret }'), 'stringData.a'],
  [secret('stringData: { a: "postgres://me:hunter2@${HOST}" }'), 'stringData.a'],
  [secret('stringData: { url: https://hooks.example/T0/B0 }'), 'stringData.url'],
  [secret(`${ARGO}stringData: { url: "https://me:hunter2@git.example/a" }`), 'stringData.url'],
  [secret('x: &x { a: hunter2 }\nstringData: { <<: *x }'), 'stringData.a'],
  [`kind: Namespace\n---\n${secret('data: { a: aHVudGVyMg== }')}`, 'data.a'],
  ['{"kind": "List", "items": [{"kind": "Secret", "data": {"a": "aHVudGVyMg=="}}]}', 'data.a'],
  [`kind: ${SEALED}\nstringData: { a: hunter2 }${SOPS}`, 'stringData.a'],
  [`data: ${SEALED}\nauth: { password: hunter2 }${SOPS}`, 'auth.password'],
  [`data: ${SEALED}\nenv: [{ name: DB_PASS, value: hunter2 }]${SOPS}`, 'env.value'],
  [`dsn: hunter2${SOPS}`, 'dsn'],
  [`cluster: { id: a, secret: b }\ntrustdinfo: { token: ${SEALED} }\ncerts: {}${SOPS}`, 'cluster.secret'],
])('%j has %s in the clear', (text, key) => {
  expect(keysIn(text)).toEqual([key]);
});

test.each([
  ...[
    '',
    '${A}',
    'a://me:${A}@b',
    '{{ .a }}',
    '<path:a/b#c>',
    'op://a/b',
    'ref+vault://a',
    'YOUR_TOKEN',
    'changeme',
  ].flatMap((value) => [secret(`stringData: { a: "${value}" }`), secret(`data: { a: "${btoa(value)}" }`)]),
  secret('data:\n  a: {{ .Values.a | b64enc }}'),
  secret('data:\n{{- if .Values.a }}\n  a: {{ .Values.a }}\n{{- end }}'),
  secret(`${ARGO}stringData: { url: "ssh://git@git.example/a", enableOCI: "true" }`),
  'kind: ConfigMap\ndata: { a: Secret }',
  `replicas: 2\nexistingSecret: db\nmountToken: false\npassword: ${SEALED}${SOPS}`,
  `kind: Service\nspec: { type: NodePort }${SOPS}`,
])('%j has no readable secret', (text) => {
  expect(keysIn(text)).toEqual([]);
});

test('a Secret in a README is an example', () => {
  expect(keysIn(secret('stringData: { a: hunter2 }'), 'README.md')).toEqual([]);
});

test.each(['z.yaml.bak', 'z.yaml~', 'z.txt', 'zsecret'])('%s counts if it is YAML as a whole', (file) => {
  const text = secret('stringData: { a: hunter2 }');

  expect(keysIn(`${text}---\n`, file)).toEqual(['stringData.a']);
  expect(keysIn(`kubectl apply -f - <<END\n---\n${text}---\nEND\n`, file)).toEqual([]);
});

test.each([
  ['password: "${PW:=Xk39fj2kd}"', 1],
  ['a: "${DB_TOKEN:-Xk39fj2kd}"', 1],
  ['a: "postgres://me:${PW=Xk39fj2kd}@db"', 1],
  ['password: "${PASSWORD:=changeme}"', 0],
  ['password: "${PW:=}"', 0],
  ['password: "${PW:=${OTHER}}"', 0],
  ['host: "${HOST:=db.example}:${PORT:-5432}"', 0],
])('the default in %s counts as %i secrets', (entry, count) => {
  expect(keysIn(secret(`stringData: { ${entry} }`))).toHaveLength(count);
});

test('the advice for the copy that kubectl leaves is to delete it', () => {
  const copy = `kubectl.kubernetes.io/last-applied-configuration: '{"kind":"Secret","stringData":{"a":"hunter2"}}'`;
  const text = secret(`metadata: { annotations: { ${copy} } }\nstringData: { a: ${SEALED} }${SOPS}`);

  expect(() => requireSealed(text, 'a.yaml')).toThrow(
    expect.objectContaining({ hint: expect.stringContaining('Delete the annotation') }),
  );
});

test.each([
  ['host: ldap.${DOMAIN}\nbindPW: Canary12345678', 1],
  ['host: ldap.${SECRET_DOMAIN}\nunknown: hunter2', 1],
  ['clientSecret: ${OIDC}\nbindPW: hunter2', 1],
  ['password: ${PW}\nsalt: f3a9c1d7e5b2a4c6', 1],
  ['api_url: https://hooks.example/T0/B0\ntitle: "{{ .Status }}"', 1],
  ['url: https://chat.example/a\ntitle: "{{ .Status }}"', 1],
  ['{"host":"${HOST}","bindPW":"hunter2"}', 1],
  ['host: app.${DOMAIN}\nmode: proxy', 0],
  ['host: app.${DOMAIN}\nauth:\n  mode: forwardAuth\n  token_ttl: 30m\nzone: Europe/Berlin\nlisten: 0.0.0.0:8080', 0],
  ['[server]\nroot = https://git.${DOMAIN}\ncache = redis://cache.default.svc:6379\nlevel = WARNING', 0],
  ['hosts:\n  - ${HOST}\n  - backup.example.org\nkey: /etc/tls/tls.key\nverify: true', 0],
  ['#{ cloudflare_token }#', 0],
  ['host: #{ host }#\npassword: "#{password}#"', 0],
  ['host: "#{ host }#"\npassword: swordfish', 1],
  ['host: app.${DOMAIN}\npassword: abc', 1],
  ['host: app.${DOMAIN}\npin: 1234', 1],
  ['host: app.${DOMAIN}\nunknown: XkQfjWpLzr', 1],
  ['host: app.${DOMAIN}\nunknown: sword!fish', 1],
  ['host: app.${DOMAIN}\nkim:swordfish', 1],
  ['host: app.${DOMAIN}\nusers:\n  kim: swordfish', 1],
  ['host: app.${DOMAIN}\npasswords:\n- swordfish', 1],
  ['host = app.${DOMAIN}\n[users]\nkim = swordfish', 1],
  ['host: app.${DOMAIN}\nurl: https://chat.example:8443/alerts', 1],
  ['host: app.${DOMAIN}\nurl: postgres://app:swordfish@db/app', 1],
  ['host: ldap.example\nport: 636\nbindPW: ${LDAP}', 0],
  ['receivers:\n  - name: chat\n    api_url: ${CHAT}\n    title: "{{ .Status }}"', 0],
  ['# Logins\n[main]\na = ${A}\nb = ${B}\n', 0],
  ['requirepass Sup3rS3cret\nmasterauth ${REDIS_PASSWORD}', 1],
  ['requirepass swordfish\nmasterauth ${REDIS_PASSWORD}', 1],
  ['requirepass Sup3rS3cret # {{ note }}\nbind ${IP}', 1],
  ['unknown Sup3rS3cret # {{ password }}\nbind ${IP}', 1],
  ['admin:${ADMIN_PASSWORD}\nkim:correct-horse-battery', 1],
  ['admin:${ADMIN_PASSWORD}\nkim:$apr1$ab$cd', 1],
  ['"admin" "${ADMIN_PASSWORD}"\n"kim" "swordfish"', 1],
  ['db:5432:app:admin:${PW}\ndb:5432:app:kim:swordfish', 1],
  ['${HOST}:5432:app:kim:swordfish\n${HOST}:5432:app:lee:swordfish', 1],
  ['machine ${HOST} login kim password Sup3rS3cret\nmachine ${HOST} login lee password Sup3rS3cret', 1],
  ['machine a login kim password ${PW}\nmachine ${HOST} login lee password swordfish', 1],
  ['machine ${HOST} login kim password Sup3rS3cret', 1],
  ['export TOKEN=${TOKEN}\nrun --host ${HOST} --password swordfish', 1],
  ['password: ${PW}\nsalt: ${PREFIX}f3a9c1d7e5b2a4c6', 1],
  ['requirepass ${A}\nmasterauth ${REDIS_PASSWORD}\nmaxmemory-policy allkeys-lru # a cache', 0],
  ['admin:${ADMIN_PASSWORD}\nkim:${KIM}', 0],
  ['db:5432:app:admin:${PW}\ndatabase:5432:reports:kimberly:${PW}', 0],
  ['machine git.example login kimberly password ${A}\nmachine ${HOST} login lee password ${B}', 0],
  ['proxy_pass backend;\nproxy_set_header Authorization "Bearer ${TOKEN}";', 0],
  ['smtp_password: ${PW}\nsubject: Your password expires tomorrow', 0],
  ['[default]\naws_secret_access_key = ${KEY}\nregion = eu-west-1', 0],
  ['url: https://${HOST}/api\nhost: ldap.${DOMAIN}:636', 0],
  ['postgresql://${OWNER:=app}@db/app', 0],
  ['postgresql://${OWNER:=app}:${PW}@db/app', 0],
  ['postgresql://app@db/app', 0],
  ['jdbc:mysql://db:3306/app?useSSL=true', 0],
  ['redis://cache.default.svc:6379/0', 0],
  ['https://s3.example', 0],
  ['postgresql://${OWNER:=app}:hunter2@db/app', 1],
  ['postgresql://app:hunter2@db/app', 1],
  ['postgresql://app@db/app?password=a', 1],
  ['https://f3a9c1d7e5b2a4c6@errors.example/1', 1],
  ['https://chat.example/api/Xk39fj2kd', 1],
  ['discord://abc@123', 1],
])('the value %j of a Secret counts as %i secrets', (value, count) => {
  expect(keysIn(secret(`stringData: { a: ${JSON.stringify(value)} }`))).toHaveLength(count);
  expect(keysIn(secret(`data: { a: ${btoa(value)} }`))).toHaveLength(count);
});
