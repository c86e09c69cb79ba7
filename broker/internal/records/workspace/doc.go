// Package workspace bounds the memory that codecs take for all connections together.
//
// Decompression is streamed, but a decoder still holds a window or a block of up to many MiB, and every connection can
// be in the middle of one. A request reserves an estimate first. It never waits for a client while it holds that, so
// the wait of the others is bounded by the work in front of them.
package workspace
