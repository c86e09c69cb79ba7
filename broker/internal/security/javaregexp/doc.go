// Package javaregexp translates the patterns and replacements of Kafka's rules for user names from Java's syntax. It
// refuses what would have another meaning in Go.
//
// The package has no locks and starts no goroutines.
package javaregexp
