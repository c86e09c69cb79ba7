// Package topology has what a streams group knows of its application: the subtopologies, and the topics that each reads
// and writes. [Topology.Validate] checks what a client sent. [Topology.Configure] compares it with the topics that
// exist, and returns the tasks, or why there are none yet and which internal topics to create. There is no I/O.
package topology
