// Package queueview lists and shows job queues, and replays their dead letters with the rights of one user.
//
// The replay is that of gregor/internal/admin/queues. This package gives it records from package recordview, writes
// its transactions through the relay, and limits its time.
//
// The package has no locks, and no goroutine outlives a call.
package queueview
