// Package groupconfig gives the effective configuration of a consumer group or a share group, and says whether these
// kinds of group may be used. Every lookup is cheap enough for each request: it parses and allocates nothing.
//
// Source.mu is the only lock. There are no goroutines.
package groupconfig
