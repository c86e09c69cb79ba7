// Package passwordencoder encrypts the secrets among a broker's dynamic settings as Kafka does on ZooKeeper, with a key
// that is derived from password.encoder.secret.
//
// The package has no locks and no goroutines.
package passwordencoder
