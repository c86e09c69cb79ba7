// Package privatefile writes a file that only its owner can read. The file appears whole or not at all.
package privatefile
