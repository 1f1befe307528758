/** Recognises config keys and environment variable names that usually hold secrets. */

/** Matches whole key names such as `privateKey` and `access_token`, but not `secretName` or `keyFile`, which only refer to a secret. */
export function isSecretKey(key: string): boolean {
  return SECRET_KEY.test(key);
}

/** Matches variable names such as `TS_AUTHKEY` and `DB_PASS`. */
export function isSecretVariable(name: string): boolean {
  return SECRET_VARIABLE.test(name);
}

/**
 * Matches any key that holds a secret: `adminPassword`, `db_password`, `DB_PASS`. Excludes keys that only name something: `existingSecret`,
 * `topologyKey`, a toleration's `key`.
 */
export function isSecretWord(key: string): boolean {
  return isSecretKey(key) || (/^[A-Z][A-Z0-9_]*$/.test(key) ? isSecretVariable(key) : SECRET_WORD.test(key));
}

const SECRET_KEY =
  /^(?:(?:auth|api|access|private|preshared|identity|unique|join|client|bootstrap|encryption)[-_]?)*(?:secret|token|pass|passwd|password|passphrase|credentials?|(?:auth|preauth|api|access|private|preshared|encryption)[-_]?key)$/i;
const SECRET_VARIABLE =
  /(?:TOKEN|SECRET|PASSWORD|PASSWD|PASSPHRASE|CREDENTIALS?|(?:AUTH|API|ACCESS|PRIVATE|SECRET)_?KEY|(?:^|_)PASS|(?<!PUBLIC)(?:^|_)KEY)$/i;
const SECRET_WORD =
  /(?:password|passwd|passphrase|token)$|(?:cookie|session|jwt|shared|signing|webhook)[-_.]?secret$|(?:^|[-_.])secret[-_]key$/i;
