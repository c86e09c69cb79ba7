// Package acl is "gregor security acl". Its commands create, list and delete work with any Kafka cluster. The commands
// explain and denied ask a gregor broker, because only the code that decides knows the super users and what it has
// refused.
package acl
