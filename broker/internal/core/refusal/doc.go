// Package refusal remembers the requests that a broker has refused, by client, subject and reason. A producer without a
// callback loses its records in silence, and a consumer that cannot join just reads nothing, so the broker has to tell.
//
// [ReasonOf] decides for each error code whether clients get over it, or it lasts until a person acts. [Log.Answered]
// applies that to the responses of all APIs. The handlers of writes call [Log.Add] themselves, because they know more
// than the code, and so does a handler whose response cannot carry the cause. The schema registry does too
// (registry.go).
//
// Each [Reason] has its fix, and says how often it must occur to be a problem. A refused write may be a lost record, so
// it stays a problem for a while (alarm.go). Any other refusal is one only while it goes on (series.go), and its
// [Stake] says whose problem it is. Package operate/inspect/refusalview shows the result.
//
// Memory and log lines are bounded by package recent, and each text by its length. The package has no goroutines, and
// holds one lock at a time.
package refusal
