// Package machine runs throwaway Debian machines in namespaces, for programs that start containers of their own, such
// as a kubelet or Docker. They need root and cgroup v1.
//
// A machine has its own root folder, processes, mounts, network, host name and cgroups, and shares the kernel. It can
// change no setting of that kernel beyond those of its network. Its network has only the loopback interface, until the
// test adds another. Its files outlast [Machine.PowerOff], including those that were not synced.
//
// The files of Debian are fetched on first use, and are kept as machine-root in the tests' cache.
package machine
