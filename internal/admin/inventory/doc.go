// Package inventory declares each kind of state that an application depends on, and what becomes of it on each path by
// which an application moves. A kind is carried, carried when the user asks for it, or named before the step.
//
// The mirror copies what [Of] says, commands print [Notices], and the manual's table is generated from both. A [Gap] is
// one finding of a comparison of two clusters.
package inventory

//go:generate go test -vet=off -run ^TestPage$ -update .
