// Package keystore reads key stores and trust stores in the formats of Kafka: PEM, PKCS #12 and JKS.
//
// The content decides the format, not the name or the declared type, because keytool has written PKCS #12 into files
// named .jks since Java 9. Errors never contain a password or a key.
//
// A trust store trusts exactly what Java trusts in it; see [Store.Trust].
//
// An entry that cannot be used is skipped with a warning, unless that could let someone in.
//
// The package has no locks and starts no goroutines.
package keystore
