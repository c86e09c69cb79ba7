// Package mirror compares `gregor mirror` with MirrorMaker 2. Each copies the same backlog from a new gregor into
// another, and then follows a steady load. README.md of the benchmark defines the figures.
package mirror
