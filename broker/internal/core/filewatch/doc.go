// Package filewatch reloads a broker's secrets when their files change.
//
// Each owner of secrets gives the [Watcher] a [Source]. The Watcher decides when to reload, and reports files that
// cannot be used. It polls, because Kubernetes swaps a link to the directory and bind mounts send no file events.
//
// Lock order:
//
//   - Watcher.mu, held while sources reload
//   - the locks that sources take
//
// [Watcher.Start] starts the only goroutine.
package filewatch
