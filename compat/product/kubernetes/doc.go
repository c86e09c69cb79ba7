// Package kubernetes tests the Helm chart and its rendered manifests. After a change of the chart, write the manifests
// again with
//
//	go -C compat test ./product/kubernetes -run TestManifests -update
//
// The long test needs root, and runs in namespaces of its own. It starts etcd, kube-apiserver and the controllers for
// StatefulSets, disruption budgets and endpoints, so Kubernetes itself admits the pods and decides when to replace one.
//
// No kubelet, scheduler, container runtime or name server runs. The test plays their part: it runs each container's
// command line with its variables, user and volumes in a network namespace with a new address and on a read-only root,
// runs its probes, and turns the endpoints into a hosts file. It applies no resource limits, seccomp or affinity.
//
// No acknowledged record may be lost or doubled in a rollout, a rollout onto empty disks, an eviction, a renewal of the
// certificate, a restart of all pods, or scaling from 1 to 3, 5, 3 and 5 nodes. The namespace enforces the pod security
// standard "restricted".
package kubernetes
