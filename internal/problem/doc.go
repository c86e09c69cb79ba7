// Package problem is the catalogue of what can be wrong with a broker or a cluster. The commands, the health routes, the
// console and the metrics all print lists of [Problem], and leave the judgement to [List.Verdict].
//
// A new check is one [Kind], declared as a variable in the file of its subject, and one function that returns problems.
// The comment of the variable becomes its entry in docs/operations/troubleshooting.md, so it has a fixed form: the
// meaning, the symptom under which a user looks for it, and the fix.
package problem

//go:generate go test -vet=off -run ^Test(Page|VerdictsOfEachKind)$ -update .
