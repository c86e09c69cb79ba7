// Package kubernetes tests the Helm chart and its rendered manifests. After a change of the chart, write the manifests
// again with
//
//	go -C compat test ./product/kubernetes -run TestManifests -update
//
// The long tests need root, and run in namespaces of their own. They start etcd, kube-apiserver and the controllers, so
// Kubernetes itself admits the pods and decides when to replace one.
//
// TestLifeOfAnInstallation adds the scheduler, CoreDNS, and three machines with a kubelet, containerd and kube-proxy.
// It takes a secured cluster from a mistyped first installation through an upgrade from the last release, a mistyped
// setting, a lost machine and scaling to a drill and a restore.
//
// Those machines need cgroup v1. The other tests also run without it, because they play the part of the nodes. They run
// each container's command line with its variables, user and volumes in a network namespace with a new address and on a
// read-only root, run its probes, and turn the endpoints into a hosts file. They apply no resource limits, seccomp or
// affinity, and run no hooks.
//
// No acknowledged record may be lost or doubled in a rollout, a rollout onto empty disks, an eviction, a renewal of the
// certificate, a restart of all pods, or scaling from 1 to 3, 5, 3 and 5 nodes. The namespace enforces the pod security
// standard "restricted".
package kubernetes
