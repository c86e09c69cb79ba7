// Package profile implements "gregor profile", which saves the connection to a cluster under a name.
package profile
