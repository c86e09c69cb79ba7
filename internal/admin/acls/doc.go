// Package acls expands a short description of access, such as "alice produces to orders", into Kafka's ACLs, and lists
// and creates them. It serves gregor security acl and declared state. Errors name the fields of a [Selection] by their
// flags.
package acls
