// Package logwriter keeps a broker's log from stopping the broker. Standard error may be a file on a disk that hangs, or
// a pipe that nobody reads, and then every goroutine that logs would hang too.
//
// Writer.mu guards the lines that wait. It is a leaf. One goroutine runs while there are lines to write.
package logwriter
