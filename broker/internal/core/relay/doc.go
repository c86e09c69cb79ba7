// Package relay lets a broker act on any other with the rights of one user: for the console, for the commands, and for
// a client whose request needs the controller.
//
// A [Caller] stands for that user. With [Send] it runs a Kafka request through a broker's router, so ACLs, quotas,
// policies and the audit log apply as they do to any client. With [Ask] it puts a [Question], for what the Kafka
// protocol cannot tell. The function that answers a question checks the user's rights itself.
//
// Calls to this broker stay in the process and encode no JSON. Calls to other brokers travel in a
// protocol.QuestionRequest that names the user. A broker believes that name only on its inter-broker listener, and only
// from a sender with CLUSTER_ACTION, as Kafka does with Envelope. Commands send the same request without a name.
//
// A call never waits for a quota. Instead, [Caller.Throttled] tells how long the user has to pause.
//
// Locks: Registry.mu and throttles.mu are leaves.
//
// Goroutines: one for each question that has arrived on a connection, which the connection waits for, and one for
// each broker during [AskEach] and each call during [Together].
package relay
