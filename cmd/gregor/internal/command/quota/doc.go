// Package quota implements "gregor security quota", which lists, sets and removes the quotas of users, client IDs and
// IP addresses.
package quota
