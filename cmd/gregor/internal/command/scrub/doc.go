// Package scrub is gregor scrub, which has brokers check their segments for damage at once.
package scrub
