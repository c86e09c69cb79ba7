// Package oauthclient talks to an identity provider, for the broker and for the commands. An [Endpoint] reads one of
// its documents, and a [Source] gets the tokens for a login with OAUTHBEARER (KIP-255, KIP-768).
//
// Source.mu is held during an HTTP request, which has a time limit. The package has no goroutines.
package oauthclient
