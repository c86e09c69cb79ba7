// Package mirror is the area that copies topics from another cluster, with the same offsets. See
// docs/design/mirror.md.
//
//	link     what is stored about links and their topics, and connections to a source
//	fetcher  copies the partitions that this broker leads, and ends them at a stop
//	rules    the controller's decisions, without I/O
//	remote   reads topics, settings, group offsets and ACLs from a source
//	progress what a gregor shows a link of its share groups and delayed delivery
//	control  the controller's loop for each link, and the answers to the commands
//
// Package integration tests all of these in running brokers.
package mirror
