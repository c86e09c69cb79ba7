// Package diskapi has the questions about the future of the brokers' disks, which the commands and the console share.
package diskapi
