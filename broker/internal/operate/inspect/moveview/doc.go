// Package moveview lists, plans, starts and cancels the moves of replicas for one user. Like `gregor cluster`, it
// uses the packages placement and admin.
//
// Seeing moves needs DESCRIBE on the cluster, and changing them ALTER. A throttle needs ALTER_CONFIGS too.
//
// The package has no locks, and no goroutine outlives a call.
package moveview
