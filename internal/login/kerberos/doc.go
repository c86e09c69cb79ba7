// Package kerberos has what both sides of a Kerberos login need: principals, keytabs, the options of Java's
// Krb5LoginModule, and the tokens of GSS-API (RFC 4121).
//
// The library gokrb5 does the cryptography and the encoding. It panics on some malformed input, and some of its errors
// contain keys or valid checksums, so this package contains its panics and passes none of its errors on.
//
// The package has no locks and starts no goroutines.
package kerberos
