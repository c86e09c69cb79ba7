// Command mirror compares `gregor mirror` with MirrorMaker 2. Run it in compat/bench:
//
//	go run ./mirror
//
// Each copies the same backlog from a new gregor into another, and then follows a steady load. README.md in the parent
// folder defines the figures.
package main
