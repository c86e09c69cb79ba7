// Package health collects the problems that only a broker itself can see. The readiness route, gregor health, gregor
// cluster status and the console all report what is added to one [Checks].
//
// Checks.mu guards the list of checks. It is a leaf, and is not held while a check runs.
package health
