// Package syserr classifies the errors of the operating system, so that all packages agree on which of them pass.
package syserr
