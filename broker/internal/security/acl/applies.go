package acl

import "github.com/twmb/franz-go/pkg/kmsg"

// Applies reports whether some request needs an operation on a type of resource.
func Applies(op kmsg.ACLOperation, t kmsg.ACLResourceType) bool { return operationsOn(t)&(1<<op) != 0 }
