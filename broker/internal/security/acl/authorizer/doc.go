// Package authorizer enforces the stored ACLs, and serves DescribeAcls, CreateAcls and DeleteAcls.
//
// Checks read an immutable acl.Set through an atomic pointer and never wait. A change is in force on this broker before
// it is acknowledged. On ZooKeeper, other brokers learn of it from Kafka's notifications. If those cannot be read, the
// last rules stay in force, and all rules are read again as soon as that is possible.
//
// Authorizer.changing orders changes and reloads. It is held while the metadata tree is read and written, and no check
// takes it. On ZooKeeper an authorizer has the goroutines of a metatree.Queue, which Close ends.
package authorizer
