// Package user implements "gregor security user", which manages SCRAM users through a running broker or in the metadata
// of a stopped one.
package user
