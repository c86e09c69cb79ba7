package problem

// CPUOverloaded is a broker that slows its clients down to keep its place in the cluster.
var CPUOverloaded = Kind{Name: "cpu_overloaded", Impact: AtRisk, Page: "operations/clusters.md"}
