// Package login lets SCRAM users into the console: browsers with a form and a session cookie, and scripts with HTTP
// Basic authentication. The caller must offer it over TLS only, its own or a proxy's.
//
// A login lasts no longer than the credential that it was checked against. Wrong passwords are limited by address and
// by user, and take as long for an unknown user as for a known one. Sessions are in memory, so they belong to one
// broker and end with it.
//
// Locks: knownClient.turn comes before passwords.hashing. sessions.mu and passwords.mu are leaves, and neither is held
// while a password is hashed. The package starts no goroutines.
package login
