package membership

// Only the tests of the area use this file. They run in a package of their own, so it cannot be an export_test.go.

// LogFailureEvent is the event that reports a failed log of this broker.
const LogFailureEvent = logFailureEvent
