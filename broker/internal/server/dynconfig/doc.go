// Package dynconfig holds the broker's current configuration: the static settings, overridden by the dynamic defaults
// of the cluster, overridden by the dynamic settings of this broker.
//
// Most packages call [Manager.Current] whenever they need a value. One that keeps a copy uses [Manager.Subscribe], so
// that the same function applies the settings at the start, on a reload and on a dynamic change.
//
// Lock order:
//
//   - Manager.mu, held from reading the stored settings until they are applied. The three sources are validated
//     together, so they change one at a time. Nothing else takes this lock.
//   - the locks that subscribers take
//
// The package starts no goroutines.
package dynconfig
