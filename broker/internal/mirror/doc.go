// Package mirror is the area that copies topics from another cluster, with the same offsets. See
// docs/design/mirror.md.
//
//	link  what is stored about links and their topics, and connections to a source
package mirror
