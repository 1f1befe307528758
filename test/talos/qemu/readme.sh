#!/bin/bash
# Follows the README and docs/guide/first-repository.md in an empty folder, from two blank machines to a page that Flux has deployed.
# main.ts sets SUBNET, REPOSITORY, GIT_TOKEN and PATCH.
set -euo pipefail
exec > >(tee transcript.log) 2>&1

export GIT_AUTHOR_NAME=Test GIT_AUTHOR_EMAIL=test@example.org GIT_COMMITTER_NAME=Test GIT_COMMITTER_EMAIL=test@example.org
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=credential.helper
export GIT_CONFIG_VALUE_0='!f() { echo username=git; echo "password=$GIT_TOKEN"; }; f'
set -x

printenv GIT_TOKEN |
  ichor init --discover --subnet "$SUBNET" --yes --machines 2 --cni cilium --repo "$REPOSITORY" --token-file - | tee init.log
echo "patches: [$PATCH]" >>cluster.yaml

# These are the Git commands that `init` has printed.
grep '^  git ' init.log | bash -ex

ichor apply --yes 2>&1 | tee apply.log
ichor kubeconfig

# kubectl and curl check what Ichor has reported.
kubectl wait nodes --all --for=condition=Ready --timeout=1m
kubectl --namespace kube-system rollout status daemonset/cilium --timeout=1m
kubectl --namespace flux-system wait kustomizations --all --for=condition=Ready --timeout=2m
url=$(grep --only-matching --perl-regexp --max-count=1 'Open hello: \K\S+' apply.log)
curl --fail --silent --show-error --max-time 10 "$url" | grep 'Hello from'

ichor status
ichor plan
