// Package spill provides buffers that do not need to fit into a memory limit.
//
// A buffer is a deleted file. Its pages belong to the page cache, so the kernel writes them out and reclaims them when
// the cgroup is short of memory. That would delay acknowledgements, so while clients wait for the disk, [Buffer.Append]
// and [Buffer.Prefetch] do the transfers in turns. Only Linux has cgroups, so nothing is spilled on other systems.
//
// The file is never mapped, because a page fault on a disk that hangs would stop the whole process.
//
// The package starts no goroutine. Its one lock, Area.large, is held from the Load of a large part to its Unload.
package spill
