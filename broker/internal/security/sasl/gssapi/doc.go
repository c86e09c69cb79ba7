// Package gssapi checks Kerberos tickets. An [Acceptor] decrypts a client's ticket with the [Keys] of a keytab, makes
// the checks of RFC 4120 (3.2.3), and returns a [Context] for the rest of the login (RFC 4752). [Rules] turn the
// client's principal into a user name. Nothing here talks to a KDC.
//
// The library gokrb5 decrypts and decodes. Its own acceptor is not used; docs/design/security.md says why.
//
// The package has no locks and starts no goroutines.
package gssapi
