# Prepares the machine with the number $1 to be a node, behind the router and name server at $2.
number=$1 router=$2

ip address add "10.88.0.1$number/24" dev eth0
ip link set eth0 up
ip route add default via "$router"
echo 1 >/proc/sys/net/ipv4/ip_forward
echo "nameserver $router" >/etc/resolv.conf
printf '%032d\n' "$number" >/etc/machine-id

# A kubelet would change these settings of the whole kernel, so it is shown files that have its values.
show() {
	file=$(mktemp)
	echo "$2" >"$file"
	mount --bind "$file" "/proc/sys/$1"
}
show kernel/keys/root_maxbytes 25000000
show kernel/keys/root_maxkeys 1000000
show kernel/panic 10
show kernel/panic_on_oops 1
show vm/overcommit_memory 1
show vm/panic_on_oom 0

mkdir -p /etc/cni/net.d /etc/containerd
cat >/etc/cni/net.d/10-bridge.conflist <<END
{
  "name": "bridge",
  "cniVersion": "1.0.0",
  "plugins": [{
    "type": "bridge", "isDefaultGateway": true, "hairpinMode": true,
    "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.244.$number.0/24"}]]}
  }]
}
END
cat >/etc/containerd/config.toml <<END
version = 2

[plugins."io.containerd.grpc.v1.cri"]
  disable_apparmor = true
  restrict_oom_score_adj = true
  sandbox_image = "sandbox:test"

[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "/usr/lib/cni"
END
cat >/etc/kubelet.yaml <<END
kind: KubeletConfiguration
apiVersion: kubelet.config.k8s.io/v1beta1
clusterDomain: cluster.local
clusterDNS: [$router]
# Only the test's own network reaches the kubelet.
authentication:
  anonymous: {enabled: true}
  webhook: {enabled: false}
authorization: {mode: AlwaysAllow}
# The disk, the memory and the swap space are those of the host, and no reason to evict pods or delete images.
evictionHard: {nodefs.available: "0%"}
imageGCHighThresholdPercent: 100
failSwapOn: false
oomScoreAdj: 0
# A changed ConfigMap reaches its pods after this time, which is a minute by default.
syncFrequency: 10s
END
