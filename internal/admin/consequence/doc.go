// Package consequence is the one table that says which changes are dangerous. Commands, the console, a start and the
// mirror all read it, so that they ask and warn about the same things in the same words.
//
// [OfSettings] judges a change of settings, [OfValues] settings that have no predecessor, such as those of a new topic,
// and [Of] an operation. The package does no I/O.
package consequence

//go:generate go test -vet=off -run ^TestPage$ -update .
