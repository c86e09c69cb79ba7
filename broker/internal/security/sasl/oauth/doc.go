// Package oauth checks the bearer tokens of OAUTHBEARER (KIP-255, KIP-768).
//
// A [Signed] validator needs the identity provider's [Keys]. They are fetched again when [Keys.Refresh] or a login finds
// them old, or a login names a key that is not among them. The package has no goroutines.
//
// Keys.fetching is held during an HTTP request, which has a time limit. A login whose key is known
// never waits for another login's request.
package oauth
