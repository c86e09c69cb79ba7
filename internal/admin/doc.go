// Package admin plans and makes the administrative changes that both the commands and the console offer: trims, resets
// of offsets, moves of replicas and aborts of transactions. It knows neither flags nor HTTP.
//
// A front end parses its input into a [Position] and the partitions of [Select], asks for a plan, prints it with its
// warnings, and applies it. Everything is done with Kafka's requests through a [Cluster], so it also works on Apache
// Kafka, and the brokers check the user's rights. Errors wrap Kafka's error code. Warnings are whole sentences.
//
// A change of settings, users, ACLs or quotas is a single request, which the front ends send themselves. The rules that
// they share are in rules.go, and in the packages acls and queues.
//
// [Restore] fills a new topic, for a command from an archive and for a broker from the backup.
//
// The package has no locks, and no goroutine outlives a call.
package admin
