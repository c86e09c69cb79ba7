// Package refusal remembers the writes that a broker has refused, by client, topic and reason. A producer without a
// callback loses such records in silence, so the broker has to tell.
//
// Handlers call [Log.Add] only after an error, and leave out the errors that clients retry. Each [Reason] has its fix,
// and says how often it must occur to be a problem. Package operate/inspect/refusalview shows the result.
//
// Memory and log lines are bounded by package recent, and each text by its length. The package has no goroutines.
package refusal
