/** Rules about addresses, links, the endpoint and the pod network. */
import type { RuleEntries } from './rule-entry.ts';

export const NETWORK_RULES = {
  'address-in-range': [
    'error',
    "A node's address lies in the pod or Service CIDR, so its kubelet never starts.",
    'Change the address, or change the CIDR before you create the cluster.',
  ],
  'address-is-gateway': ['error', 'A node has the address of the gateway.', 'Choose another address.'],
  'address-is-vip': ['error or warning', "A node's own address is the VIP.", 'Give the node an address of its own.'],
  'address-not-usable': [
    'error',
    'A node has the network or broadcast address of its subnet.',
    'Choose another address.',
  ],
  'address-outside-subnet': [
    'error or warning',
    "A node's address is outside `network.subnet`.",
    'Correct one of them, or give the node its own `gateway`.',
  ],
  'address-without-prefix': [
    'error',
    'A static address has no prefix length.',
    'Set `network.subnet`, or write the address in CIDR notation.',
  ],
  'cert-name': [
    'error or warning',
    'A certificate name is not a valid host name or address.',
    'Write it without scheme or port, and in Punycode if it is not ASCII.',
  ],
  'depends-on-extension': [
    'warning',
    'etcd or the kubelet uses tailnet addresses, and stops when the tailnet does.',
    'Bind them to the LAN.',
  ],
  'dual-stack': [
    'warning or notice',
    "The pod CIDRs, the Service CIDRs, a node's addresses and `validSubnets` do not all have the same IP families.",
    'List both IP families in each setting, in the same order.',
  ],
  'duplicate-address': ['error', 'Two nodes or links have the same address.', 'Correct one.'],
  'endpoint-differs': [
    'warning',
    'A patch gives a node an endpoint that differs from `endpoint` in the cluster file.',
    'Remove the patch, unless you intend it.',
  ],
  'endpoint-form': ['error', '`endpoint` is not an HTTPS URL.', 'Write `https://HOST:6443`.'],
  'endpoint-host-unknown': [
    'error or warning',
    'The host of `endpoint` is neither the VIP nor a control plane.',
    'Correct it, or declare what serves it with `endpoint.outside`.',
  ],
  'endpoint-on-tailnet': [
    'warning',
    'The endpoint exists only in a tailnet, so the cluster fails if the tailnet does.',
    'Use an address on the LAN.',
  ],
  'endpoint-port': [
    'error',
    "The port of `endpoint` differs from the API servers' port.",
    'Correct it, or declare a load balancer with `endpoint.outside`.',
  ],
  'endpoint-without-port': [
    'error or warning',
    '`endpoint` has no port, so clients would use 443.',
    'Add `:6443`, or declare a load balancer with `endpoint.outside`. A new URL changes the token issuer of a running cluster.',
  ],
  'firewall-closes-port': [
    'warning',
    'A firewall rule blocks a port that another node needs. Established connections keep working, so the failure appears only later.',
    'Allow the port with a NetworkRuleConfig.',
  ],
  'firewall-drops-answers': [
    'warning',
    "A firewall rule covers the ephemeral ports, so it drops replies to the node's own requests.",
    'Exclude those ports, or block by default.',
  ],
  'gateway-out-of-reach': [
    'error or warning',
    'A gateway is in no subnet of its link.',
    'Correct the prefix length, or add a route to the gateway.',
  ],
  'gateway-outside-subnet': [
    'error or warning',
    '`network.gateway` is outside `network.subnet`.',
    'Correct one of them.',
  ],
  'host-bits': ['error or warning', 'A CIDR has host bits set.', 'Write the network address, such as `10.0.4.0/24`.'],
  'ipv6-only-registry': ['notice', 'An IPv6-only node pulls images from ghcr.io.', 'Use NAT64, a proxy or a mirror.'],
  'ipv6-only-servers': [
    'warning',
    'An IPv6-only node has only IPv4 name servers or time servers.',
    'Use servers with IPv6 addresses.',
  ],
  'kube-proxy-replacement': [
    'error or warning',
    "Cilium's `kubeProxyReplacement` contradicts `network.kubeProxy`.",
    'Remove the value. Ichor sets it.',
  ],
  'kube-vip': [
    'error',
    'The settings of kube-vip do not fit the VIP or the control planes.',
    "Follow the finding's hint.",
  ],
  'kubeprism-off': [
    'warning',
    'Without kube-proxy and KubePrism, the CNI has no stable address for the Kubernetes API.',
    'Leave KubePrism on.',
  ],
  'kubespan-cni': [
    'warning',
    'KubeSpan and the CNI both route or encrypt the traffic of pods.',
    'Let only KubeSpan or only the CNI handle pod traffic.',
  ],
  'kubespan-endpoints': [
    'warning',
    "KubeSpan's endpoint filters exclude every address.",
    'Begin the list with the networks to include.',
  ],
  'kubespan-mtu': [
    'warning',
    "Full-size packets exceed KubeSpan's MTU, or KubeSpan's packets exceed the link's MTU.",
    "Lower the MTU of flannel or KubeSpan, whichever is too large. From 1.14 on, Talos adjusts flannel's MTU to KubeSpan.",
  ],
  'kubespan-partial': ['warning', 'Only some nodes have KubeSpan.', 'Set `network.kubeSpan`.'],
  'kubespan-without-discovery': [
    'error or warning',
    'KubeSpan needs the discovery service.',
    'Remove `discovery: false`.',
  ],
  'lan-in-cgnat': [
    'error or warning',
    'The LAN is in 100.64.0.0/10, the range that tailnets use.',
    "Restrict etcd and the kubelet to the LAN's subnet, or renumber the LAN.",
  ],
  'link-name-unlikely': [
    'warning',
    'Talos most likely has no link of this name: it uses names such as `eno1` and `enp3s0`.',
    'Select the link by `mac`.',
  ],
  'link-pinned-by-name': [
    'warning',
    'A link is selected by its name, which changes when hardware is added.',
    'Select it by `mac`.',
  ],
  'link-without-address': [
    'error or warning',
    'A link is configured with neither an address nor DHCP.',
    'Add one of them.',
  ],
  'magic-dns-first': [
    'error or warning',
    'MagicDNS is the first or only DNS server, and does not answer until the tailnet is up.',
    'List another DNS server first.',
  ],
  'no-address-selected': [
    'warning',
    'The subnets for the kubelet or etcd contain no static address of the node.',
    'Correct `validSubnets` or `advertisedSubnets`.',
  ],
  'no-default-route': [
    'warning',
    'A node has a static address and no gateway, so it cannot pull images.',
    'Set `network.gateway`.',
  ],
  'no-kube-proxy': [
    'error or warning',
    'kube-proxy is off, and the CNI does not replace it.',
    'Leave kube-proxy on, or use Cilium.',
  ],
  'other-node-address': [
    'warning',
    'A node has several addresses, and the kubelet or etcd would not choose the one in `address`.',
    'Set `nodeIP.validSubnets` and `etcd.advertisedSubnets` in a patch.',
  ],
  'overridden-by-patch': [
    'warning',
    'A patch overrides an address, gateway or MTU that the cluster file sets.',
    'Write the same value in both, or remove the link from the patch.',
  ],
  'pod-range-too-large': [
    'error',
    'The pod CIDR is too large for the size of the per-node subnets, so the controller manager does not start.',
    'Use a smaller CIDR.',
  ],
  'pod-range-too-small': [
    'error or warning',
    'The pod CIDR has fewer per-node subnets than the cluster has nodes.',
    'Use a larger CIDR, or set `node-cidr-mask-size`.',
  ],
  'ranges-of-one-family': [
    'error',
    '`network.pods` or `network.services` has two CIDRs of one IP family.',
    'Keep one for IPv4 and one for IPv6.',
  ],
  'ranges-overlap': [
    'error or warning',
    'The node subnet, pod CIDR and Service CIDR overlap.',
    'Choose separate ranges before you create the cluster.',
  ],
  'ranges-unequal': [
    'error or warning',
    'The numbers of pod CIDRs and Service CIDRs differ.',
    'Give both the same IP families.',
  ],
  'selector-without-mac': [
    'error',
    "A link is selected by the node's `mac`, but the node has none.",
    'Set `mac` on the node.',
  ],
  'service-range-size': [
    'error or warning',
    'The API server rejects a Service CIDR of this size.',
    'Use the size that the finding suggests.',
  ],
  'services-family-first': [
    'error or warning',
    "The first Service CIDR and the control plane's address are in different IP families.",
    "List the control plane's family first.",
  ],
  'services-of-other-family': [
    'error or warning',
    'A node has no address in the IP family of the Service CIDR.',
    "Set `network.pods` and `network.services` to the nodes' family.",
  ],
  'static-beside-dhcp': [
    'warning',
    "A link has both a static IPv4 address and DHCPv4, so the node's address can change.",
    'Keep one.',
  ],
  'vip-both': [
    'error',
    'Talos and kube-vip would both announce the VIP.',
    'Remove the VIP from the link, or remove the feature.',
  ],
  'vip-is-gateway': ['error', 'The VIP is the address of the gateway.', 'Choose a free address.'],
  'vip-on-worker': [
    'error or warning',
    'A worker has a VIP, which only control planes can hold.',
    'Use `network.vip`. For Services, use a load balancer in the cluster.',
  ],
  'vip-outside-subnet': [
    'warning',
    'The VIP is outside `network.subnet`, where ARP does not find it.',
    'Choose a free address in the subnet.',
  ],
  'vip-without-control-planes': [
    'error',
    '`network.vip` is set, but no node is a control plane.',
    'Add a control plane.',
  ],
  'vip-without-layer-2': ['error', 'The VIP is on a tunnel, which has no layer 2.', 'Put it on a LAN link.'],
} as const satisfies RuleEntries;
