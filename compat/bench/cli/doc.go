// Command cli compares `gregor produce` and `gregor consume` with kcat. Run it in compat/bench:
//
//	go run ./cli
//
// Each tool writes the same file to a new gregor broker and reads it back into a file, which must equal the input.
// Both use acks=all and no compression. The tools take turns; the table has the median times and the highest RSS.
package main
