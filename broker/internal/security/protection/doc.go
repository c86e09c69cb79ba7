// Package protection keeps secured data secured: absence never admits more.
//
// The metadata remembers a [State]: the values that the settings with a bearing on access have had, and which lines
// gave them. Each key declares that bearing in a config.Access. Settings that admit more leave a [Gap], which is
// refused unless somebody has newly written a line for it. To review the rule, read these files in this order:
//
//	readings.go  which values the declarations select from a broker's settings
//	losses.go    what admits more than the remembered values
//	gaps.go      which of these losses somebody has decided on; all others are refused
//	cluster.go   when the state of a cluster rises and falls, so that it can change its security in rounds
//
// A broker's [Guard] applies the rule to its start and to later changes of its settings. A restore, an import,
// gregor config check and gregor security check use the State directly.
//
// The package has no locks or goroutines.
package protection
