// Package tlsconfig keeps the TLS configurations of a broker's listeners, whose settings package tlssettings reads.
//
// A Set has a Listener for each listener with TLS, including that of the console. Set.Prepare reads the stores that a
// configuration names and changes nothing, so it also serves as a check; Update.Commit puts the result into effect.
// With Set.Source in a watcher, new connections get renewed stores once they are complete. Open
// connections are affected only by a revocation, through Listener.WatchRevocation.
//
// A setting is either applied or refused with a *config.ValueError. Errors and log lines never contain a secret.
//
// Lock order:
//
//   - Set.mu, held while stores are reloaded or replaced. Handshakes and Set.Stats never take it.
//
// The package starts no goroutines.
package tlsconfig
