// Package problem is the catalogue of what can be wrong with a broker or a cluster. The commands, the health routes, the
// console and the metrics all print lists of [Problem], and judge nothing themselves.
//
// A new check is one [Kind], declared as a variable in the file of its subject, and one function that returns problems.
// A test requires an entry for each kind in docs/operations/troubleshooting.md.
package problem
