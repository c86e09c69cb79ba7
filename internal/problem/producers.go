package problem

// WritesRefused means that a producer's writes were refused in the last five minutes.
// Symptom: writes.
// Fix: correct the named client, or the topic's settings.
var WritesRefused = Kind{Name: "writes_refused", Impact: AtRisk, Page: "reference/diagnostics.md#refused-writes"}
