// Package clusterwide makes a cluster answer administrative requests as a single broker does.
//
// A [Front] stands between the router and the handlers of those requests. It forwards what only the controller can do,
// in the name of the client. After a change, it holds back the response until the other brokers have applied it: the
// controller waits for their responses to its control requests, and any other change is followed by a question that
// makes them read the metadata.
//
// Neither step is needed for safety. A request that cannot be forwarded gets NOT_CONTROLLER, and a broker that is not
// waited for applies the change later.
//
// A broker that has just started would contradict the others, so the Front also holds back its descriptions of the
// cluster until it has applied what the controller has decided.
//
// Locks: Front.mu is a leaf.
//
// Goroutines: one for each forwarded request, which that request waits for, and one for each broker that is waited
// for. The latter may outlive their request; Stop ends them. One more runs until the broker has caught up.
package clusterwide
