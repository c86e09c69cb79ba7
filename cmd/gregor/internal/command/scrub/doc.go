// Package scrub is gregor cluster scrub, which has brokers check their segments for damage at once.
package scrub
