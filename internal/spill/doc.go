// Package spill provides buffers that do not need to fit into a memory limit.
//
// A buffer is the mapping of a deleted file. Its pages belong to the page cache, so the kernel writes them out and
// reclaims them when the cgroup is short of memory. That would delay acknowledgements, so while clients wait for the
// disk, [Buffer.Filled] and [Buffer.Load] do the transfers in turns. Only Linux has cgroups, so on other systems a
// buffer is ordinary memory.
//
// The package has no locks and starts no goroutine.
package spill
