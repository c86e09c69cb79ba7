// Package moveview lists, plans, starts and cancels the moves of replicas for one user. It sends the Kafka requests
// that `gregor cluster` sends, and plans with the same package, placement.
//
// Seeing moves needs DESCRIBE on the cluster, and changing them ALTER.
//
// The package has no locks, and no goroutine outlives a call.
package moveview
