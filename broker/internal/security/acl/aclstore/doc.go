// Package aclstore keeps ACLs in the metadata tree, in the form that Apache Kafka 2.0 to 3.9 has in ZooKeeper:
//
//	/kafka-acl/TYPE/NAME                     the entries of a literal pattern, as JSON
//	/kafka-acl-extended/prefixed/TYPE/NAME   the entries of a prefix
//	/kafka-acl-changes/acl_changes_N         a notification that a literal pattern has changed
//	/kafka-acl-extended-changes/acl_changes_N
//
// Kafka with KRaft also accepts names that ZooKeeper cannot have in a path, such as the group team/app. Those are
// percent-encoded below /gregor/acls, where Kafka does not look.
//
// The package has no locks, and no goroutine outlives a call.
package aclstore
