// Package accessview lists and changes SCRAM users, ACLs and quotas, and lists the recent denials of all brokers.
//
// Every change starts as a [Change], which says what would happen and has changed nothing. Applying it sends Kafka's
// own request to this broker, whose handler checks the user's rights again. These requests are never forwarded; the
// other brokers learn of the change from the metadata.
//
// The package has no locks and no goroutines.
package accessview
