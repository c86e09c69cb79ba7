package problem

// CPUOverloaded means that the broker lacks CPU, and slows producers and consumers down.
// Symptom: writes.
// Fix: add CPU or brokers, or use larger batches or quotas.
var CPUOverloaded = Kind{Name: "cpu_overloaded", Impact: AtRisk, Page: "reference/failures.md#overload"}
