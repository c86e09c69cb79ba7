// Package krb5conf finds and reads krb5.conf. Unlike the reader of gokrb5, it follows include and includedir, with
// which Red Hat's systems and SSSD set the realm and the permitted encryption types.
//
// The package has no locks and starts no goroutines.
package krb5conf
