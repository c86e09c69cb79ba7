// Package loglimit limits the rate of log lines that clients can cause, so that one problem cannot flood the log.
package loglimit
