// Package keystore reads the key stores and trust stores of Kafka clients: PEM, PKCS #12 and JKS.
//
// The content decides the format, not the name or the declared type, because keytool has written PKCS #12 into files
// named .jks since Java 9. Errors never contain a password or a key.
package keystore
