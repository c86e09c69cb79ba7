// Package certexpiry reports the certificates on which a broker's connections depend, before and after they expire.
//
// A trust store may have hundreds of authorities, some of them long expired. An authority therefore counts only if it
// has issued the broker's own certificate, if a peer has relied on it, or if it is the last of its store to expire.
//
// Peers.mu is a leaf.
package certexpiry
