/** Rules of etcd's documents (Talos' `config/types/etcd`, 1.15). */
import { isSubnetFilter, quote } from '../checks.ts';
import { at, items, text, type Field } from '../field.ts';
import { all, type DocumentRules, type RuleContext } from '../rule.ts';
import { acceptedCas, issuingCa } from './kubernetes.ts';

export const etcdRules: DocumentRules = {
  EtcdCAConfig: all(issuingCa(true), acceptedCas),
  EtcdMemberConfig: subnets,
};

function subnets(document: Field, context: RuleContext): void {
  for (const subnet of ['advertisedSubnets', 'listenSubnets'].flatMap((key) => items(at(document, key)))) {
    if (!isSubnetFilter(text(subnet))) context.error(subnet, `${quote(text(subnet))} is not a subnet or address`);
  }
}
