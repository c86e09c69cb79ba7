// Package tokens keeps delegation tokens (KIP-48) in the metadata tree, in the form that Kafka uses on ZooKeeper.
//
// A token's password is the HMAC of its id under delegation.token.secret.key, so the tree holds no secret. A [Store]
// has all tokens in memory, and a login never reads the tree.
//
// Lock order:
//
//   - Store.changing, held from reading or writing a node until memory agrees with it
//   - Store.mu, which guards the tokens in memory
//
// One goroutine follows the notifications of other brokers and deletes expired tokens. Without a secret key there is
// no Store.
package tokens
