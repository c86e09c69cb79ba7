// Package groupconfig gives the effective configuration of a consumer group or a share group, and says whether these
// kinds of group may be used. Every lookup is cheap enough for each request: it parses and allocates nothing.
//
// Source.mu is the only lock, and nothing is called while it is held. There are no goroutines.
package groupconfig
