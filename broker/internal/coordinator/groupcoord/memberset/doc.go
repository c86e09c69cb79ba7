// Package memberset has what consumer groups and streams groups have in common: finding members by member id
// and instance id, the limits on their number, their epochs and their timeouts. What the members own is left to each
// kind of group. There is no I/O, and the time is an argument.
package memberset
