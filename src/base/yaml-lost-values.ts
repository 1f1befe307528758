/**
 * Finds valid YAML in which a text that was meant as a value is none. A password that is typed without quotes is then dropped, or becomes a
 * key, which messages and plans show.
 */
import { isScalar, visit, type Document, type Scalar } from 'yaml';
import { isSecretWord, mayNameSecret } from './secret-guesses.ts';
import { describeYamlError, placeOf, QUOTES_HINT, type Mistake } from './yaml-mistakes.ts';

const CORE_TAG = /^!!(?:str|int|float|bool|null|map|seq|binary|timestamp|merge)$/;

const KEY_WITHOUT_VALUE = {
  message: 'this entry of `{ }` is a key without a value',
  hint: 'Write a space after the colon, and put a value that has a comma in quotes. An empty value is `KEY: {}`, and `KEY: null` removes a key.',
};
const ANCHOR_WITHOUT_VALUE = {
  message: 'this value is empty, because YAML treats a word that starts with `&` as an anchor',
  hint: QUOTES_HINT,
};
const ANCHOR_IN_SECRET = {
  message: 'this secret would lose its first word, because YAML treats a word that starts with `&` as an anchor',
  hint: 'Put the whole value in quotes. If it is an anchor, remove it, since no alias uses it.',
};
const COMMENT_AS_VALUE = {
  message: 'this value is empty, because YAML treats a word that starts with `#` as a comment',
  hint: 'Put the value in quotes. If it is a comment, write a space after the `#`.',
};

/** Returns one such mistake, if there is any. It quotes nothing of the text. */
export function findLostValue(text: string, document: Document): Mistake | undefined {
  const at = ({ range }: Scalar) => placeOf(text, range?.[0] ?? 0);

  // The parser drops an unknown tag, and with it a value such as `!secret`.
  const tag = document.warnings.find(
    ({ code, pos }) => code === 'TAG_RESOLVE_FAILED' && !CORE_TAG.test(text.slice(...pos)),
  );
  if (tag !== undefined) return describeYamlError(text, tag);

  const { bareKey, commented, emptyAnchor, secretAnchor } = findSuspects(text, document);
  if (bareKey !== undefined) return { ...at(bareKey), ...KEY_WITHOUT_VALUE };
  if (commented !== undefined) return { ...at(commented), ...COMMENT_AS_VALUE };
  if (secretAnchor !== undefined) return { ...at(secretAnchor), ...ANCHOR_IN_SECRET };

  return emptyAnchor && { ...at(emptyAnchor), ...ANCHOR_WITHOUT_VALUE };
}

interface Suspects {
  /** The last word of `{ password:secret }` or `{ password: one,two }`. */
  readonly bareKey: Scalar | undefined;
  /** The value of `password: #secret`. Under a key that names no secret, that is taken for a comment. */
  readonly commented: Scalar | undefined;
  /** The value of `password: &secret`, unless an alias refers to it. */
  readonly emptyAnchor: Scalar | undefined;
  /** The key of `password: &first rest`, unless an alias refers to its value. */
  readonly secretAnchor: Scalar | undefined;
}

function findSuspects(text: string, document: Document): Suspects {
  let bareKey: Scalar | undefined;
  let commented: Scalar | undefined;
  const emptyAnchors = new Map<string, Scalar>();
  const secretAnchors = new Map<string, Scalar>();

  visit(document, {
    Map(_, { flow, items }) {
      if (flow !== true) return;

      // Only a key without a colon has no node for its value.
      for (const { key, value } of items) if (value === null && isScalar(key)) bareKey ??= key;
    },
    Pair(_, { key, value }) {
      if (!isScalar(key) || !isScalar(value)) return;

      const name = String(key.value);
      if (value.anchor !== undefined && !isEmpty(value) && isSecretWord(name)) secretAnchors.set(value.anchor, key);
      if (!isEmpty(value) || !mayNameSecret(name)) return;
      if (/^: +#[^\s#]/.test(text.slice(key.range?.[1], value.range?.[2]))) commented ??= value;
    },
    Scalar(_, node) {
      if (node.anchor !== undefined && isEmpty(node)) emptyAnchors.set(node.anchor, node);
    },
    Alias(_, { source }) {
      emptyAnchors.delete(source);
      secretAnchors.delete(source);
    },
  });

  const [emptyAnchor] = emptyAnchors.values();
  const [secretAnchor] = secretAnchors.values();

  return { bareKey, commented, emptyAnchor, secretAnchor };
}

function isEmpty({ type, source }: Scalar): boolean {
  return type === 'PLAIN' && source === '';
}
