/**
 * Encodes and signs X.509 v3 certificates, with the extension order and encodings of Go's crypto/x509. The contents of each kind of
 * certificate are in `authority.ts` and `issue.ts`.
 */
import { sign, type KeyObject } from 'node:crypto';
import type * as SchemaModule from '@peculiar/asn1-schema';
import type * as X509Module from '@peculiar/asn1-x509';
import type { AlgorithmIdentifier, Extension, GeneralName, Name } from '@peculiar/asn1-x509';
import type { Random } from '../base/system.ts';
import { algorithmOf, isRsa, keyTypeOf, type KeyAlgorithm } from './key-types.ts';
import { renderPem } from './pem.ts';
import { once } from '../base/once.ts';

export interface Subject {
  readonly organization?: readonly string[];
  readonly commonName?: string;
}

export type KeyPurpose = 'serverAuth' | 'clientAuth';
export type KeyUse = 'digitalSignature' | 'keyEncipherment' | 'keyCertSign';

export interface CertificateContent {
  readonly subject: Subject;
  /** The issuer's name, as DER. If absent, the certificate is self-signed. */
  readonly issuerName?: Uint8Array;
  /** DER of the SubjectPublicKeyInfo. */
  readonly publicKey: Uint8Array;
  readonly notBefore: Date;
  readonly notAfter: Date;
  readonly uses: readonly KeyUse[];
  readonly purposes: readonly KeyPurpose[];
  readonly isAuthority?: boolean;
  readonly subjectKeyId?: Uint8Array;
  readonly authorityKeyId?: Uint8Array;
  readonly dnsNames?: readonly string[];
  readonly ipAddresses?: readonly string[];
}

/** The two DER encoding libraries. They are loaded for the first certificate, so `--help` never loads them. */
interface Asn1 {
  readonly x509: typeof X509Module;
  readonly schema: typeof SchemaModule;
}

/** PEM of the signed certificate. The serial number is drawn from `random`, positive and below 2^128. */
export async function signCertificate(content: CertificateContent, signer: KeyObject, random: Random): Promise<string> {
  const asn1 = await loadAsn1();
  const { x509, schema } = asn1;
  const algorithm = algorithmOf(signer);
  const signature = signatureAlgorithm(asn1, algorithm);
  const subject = distinguishedName(asn1, content.subject);
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: serialNumber(random),
    signature,
    issuer: content.issuerName === undefined ? subject : schema.AsnConvert.parse(content.issuerName, x509.Name),
    validity: new x509.Validity({ notBefore: content.notBefore, notAfter: content.notAfter }),
    subject,
    subjectPublicKeyInfo: schema.AsnConvert.parse(content.publicKey, x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions(extensionsOf(asn1, content)),
  });
  const signed = sign(keyTypeOf(algorithm).digest, new Uint8Array(schema.AsnConvert.serialize(tbsCertificate)), signer);
  const certificate = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: signature,
    signatureValue: bufferOf(signed),
  });

  return renderPem('CERTIFICATE', new Uint8Array(schema.AsnConvert.serialize(certificate)));
}

export const loadAsn1: () => Promise<Asn1> = once(async () => {
  const [x509, schema] = await Promise.all([import('@peculiar/asn1-x509'), import('@peculiar/asn1-schema')]);
  return { x509, schema };
});

const OID = {
  organization: '2.5.4.10',
  commonName: '2.5.4.3',
} as const;

/** Only RSA has parameters, and they are NULL. */
function signatureAlgorithm({ x509 }: Asn1, algorithm: KeyAlgorithm): AlgorithmIdentifier {
  return new x509.AlgorithmIdentifier({
    algorithm: keyTypeOf(algorithm).signature,
    parameters: isRsa(algorithm) ? null : undefined,
  });
}

/** Go puts all organizations in one relative distinguished name. DER requires the members of that set to be sorted by their encoding. */
function distinguishedName({ x509 }: Asn1, subject: Subject): Name {
  const sets: InstanceType<Asn1['x509']['RelativeDistinguishedName']>[] = [];
  const attribute = (type: string, value: string) =>
    new x509.AttributeTypeAndValue({
      type,
      value: new x509.AttributeValue(isPrintable(value) ? { printableString: value } : { utf8String: value }),
    });
  const organizations = [...(subject.organization ?? [])].sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
  if (organizations.length > 0)
    sets.push(new x509.RelativeDistinguishedName(organizations.map((value) => attribute(OID.organization, value))));
  if (subject.commonName !== undefined)
    sets.push(new x509.RelativeDistinguishedName([attribute(OID.commonName, subject.commonName)]));

  return new x509.Name(sets);
}

/** True if the text fits ASN.1's PrintableString, which Go uses for names when possible. */
function isPrintable(text: string): boolean {
  return /^[A-Za-z0-9 '()+,\-./:=?]*$/.test(text);
}

function extensionsOf(asn1: Asn1, content: CertificateContent): Extension[] {
  const { x509, schema } = asn1;
  const extensions: Extension[] = [];
  const add = (extnID: string, critical: boolean, value: object): void => {
    extensions.push(
      new x509.Extension({ extnID, critical, extnValue: new schema.OctetString(schema.AsnConvert.serialize(value)) }),
    );
  };

  if (content.uses.length > 0) {
    let flags = 0;
    for (const use of content.uses) flags |= x509.KeyUsageFlags[use];
    add(x509.id_ce_keyUsage, true, new x509.KeyUsage(flags));
  }

  if (content.purposes.length > 0) {
    const oids = content.purposes.map((purpose) =>
      purpose === 'serverAuth' ? x509.id_kp_serverAuth : x509.id_kp_clientAuth,
    );
    add(x509.id_ce_extKeyUsage, false, new x509.ExtendedKeyUsage(oids));
  }

  if (content.isAuthority) add(x509.id_ce_basicConstraints, true, new x509.BasicConstraints({ cA: true }));
  if (content.subjectKeyId !== undefined) {
    add(x509.id_ce_subjectKeyIdentifier, false, new x509.SubjectKeyIdentifier(bufferOf(content.subjectKeyId)));
  }

  if (content.authorityKeyId !== undefined) {
    const keyIdentifier = new x509.KeyIdentifier(bufferOf(content.authorityKeyId));
    add(x509.id_ce_authorityKeyIdentifier, false, new x509.AuthorityKeyIdentifier({ keyIdentifier }));
  }

  const names = alternativeNames(asn1, content);
  if (names !== undefined)
    add(x509.id_ce_subjectAltName, isEmpty(content.subject), new x509.SubjectAlternativeName(names));
  return extensions;
}

/** True if the subject is empty, in which case the subjectAltName extension must be marked critical (RFC 5280 §4.2.1.6). */
function isEmpty(subject: Subject): boolean {
  return (subject.organization ?? []).length === 0 && subject.commonName === undefined;
}

function alternativeNames(
  { x509 }: Asn1,
  content: Pick<CertificateContent, 'dnsNames' | 'ipAddresses'>,
): GeneralName[] | undefined {
  const names = (content.dnsNames ?? []).map((dNSName) => new x509.GeneralName({ dNSName }));
  for (const iPAddress of content.ipAddresses ?? []) names.push(new x509.GeneralName({ iPAddress }));
  return names.length === 0 ? undefined : names;
}

/** A positive DER integer of at most 16 bytes, with a leading zero byte only if the top bit is set. */
function serialNumber(random: Random): ArrayBuffer {
  const bytes = random.bytes(16);
  const start = bytes.findIndex((byte) => byte !== 0);
  if (start < 0) return bufferOf(Uint8Array.of(1));
  const significant = bytes.slice(start);
  const isNegative = (significant[0] ?? 0) > 127;
  return bufferOf(isNegative ? Uint8Array.of(0, ...significant) : significant);
}

function bufferOf(bytes: Uint8Array): ArrayBuffer {
  const copy = new ArrayBuffer(bytes.byteLength);
  new Uint8Array(copy).set(bytes);
  return copy;
}
