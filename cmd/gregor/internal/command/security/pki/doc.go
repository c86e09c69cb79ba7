// Package pki is the small certificate authority of "gregor security init". Keys are ECDSA P-256, and a key is always
// kept in one PEM text with its certificate, so that a file never holds one without the other. It does no I/O.
package pki
