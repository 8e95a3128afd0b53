#!/usr/bin/env bash
# tests/kubernetes/machine.sh COMMAND...: runs a command beside a Kubernetes of one node, with the image of KRAFT.
# etcd, the API server, the controller manager, the scheduler, the kubelet and CoreDNS are conda-forge's, containerd is Debian's.
# They have namespaces of their own for processes, mounts and the network, and end with the command. Needs root and micromamba.
set -euo pipefail
top=$(cd "$(dirname "$0")/../.." && pwd)
tools=$top/target/kubernetes
export PYTHONPATH=$top/tests PATH=$tools/bin:$tools/usr/bin:$PATH KRAFT=${KRAFT:-$top/target/release/kraft}

if [ $$ != 1 ]; then
  if [ ! -x "$tools/usr/bin/containerd" ]; then
    micromamba create -q -y -p "$tools" -c conda-forge kubernetes-{server,node,client}=1.34 etcd coredns
    apt-get install -qq -y runc containernetworking-plugins iproute2 busybox-static bash-static
    (cd "$tools" && apt-get download containerd && dpkg --extract containerd_*.deb .)
  fi
  WORK=$(mktemp -d)
  trap 'rm -rf "$WORK"' EXIT
  export WORK
  unshare --pid --mount --net --uts --fork --mount-proc --kill-child "$0" "$@"
  exit
fi

pushd "$WORK" > /dev/null
address=10.88.0.1
export KUBECONFIG=$WORK/kubeconfig
start() { "$@" > "$1.log" 2>&1 & }
await() {
  for _ in $(seq 300); do
    ! "$@" > awaited.log 2>&1 || return 0
    sleep 0.5
  done
  tail -n 15 ./*.log
  echo "in vain: $*"
  return 1
}

isolate() {
  unset {http,https}_proxy {HTTP,HTTPS}_PROXY
  hostname machine
  ip link set lo up
  ip link add pods address 02:00:00:00:00:01 type bridge
  ip address add $address/24 dev pods
  ip link set pods up
  ip route add default via 10.88.0.254
  for folder in /run /var/lib /var/log; do mount -t tmpfs none $folder; done
  printf 'nameserver %s\nsearch default.svc.cluster.local\noptions ndots:5\n' $address > resolv.conf
  mount --bind resolv.conf /etc/resolv.conf
  # The kubelet would change these for the whole machine.
  for key in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}; do
    cat "/proc/sys/$key" > "${key##*/}"
    mount --bind "${key##*/}" "/proc/sys/$key"
  done
}

control_plane() {
  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" > tokens.csv
  openssl genrsa -out accounts.key 2048
  start etcd --data-dir /var/lib/etcd
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certificates --token-auth-file tokens.csv \
    --service-account-{,signing-}key-file=accounts.key --service-account-issuer https://kubernetes.default.svc \
    --service-cluster-ip-range 10.96.0.0/24 --advertise-address $address --kubelet-preferred-address-types InternalIP
  {
    kubectl config set-cluster test --server https://$address:6443 --certificate-authority "$WORK/certificates/apiserver.crt"
    kubectl config set-credentials admin --token "$token"
    kubectl config set-context test --cluster test --user admin
    kubectl config use-context test
  } > /dev/null
  await kubectl get --raw /readyz
  start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --service-account-private-key-file accounts.key \
    --flex-volume-plugin-dir /run/plugins
  start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false
  printf '. {\n  kubernetes cluster.local {\n    kubeconfig %s\n  }\n}\n' "$KUBECONFIG" > Corefile
  start coredns
}

containers() {
  cat > containerd.toml << END
version = 2
root = "$WORK/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "kraft-kafka:pause"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$WORK/cni" }
END
  mkdir cni
  echo '{"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "bridge": "pods",
         "ipam": {"type": "host-local", "subnet": "10.88.0.0/24"}}' > cni/pods.conf
  start containerd --config containerd.toml
  "$top/dist/image/build.py" "$KRAFT" kraft.tar
  PYTHONPATH=$top/dist/image python3 -B "$top/tests/kubernetes/images.py"
  for image in ./*.tar; do await ctr --namespace k8s.io images import "$image"; done
}

node() {
  cat > kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$address]
clusterDomain: cluster.local
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: {memory.available: 10Mi}
failSwapOn: false
imageGCHighThresholdPercent: 100
makeIPTablesUtilChains: false
oomScoreAdj: 0
volumePluginDir: /run/plugins
END
  start kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip $address
  await kubectl wait node/machine --for condition=Ready --timeout 0
  await kubectl get serviceaccount default
}

isolate
control_plane
containers
node
popd > /dev/null
"$@"
