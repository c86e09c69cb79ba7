// Package repairapi answers gregor repair for one broker. It lists the items of package decision, checks the user's
// rights, carries out choices and audits them.
//
// A client never names a path or an offset, only the id of an item. The id is a hash of what is at stake, and each
// decision looks for it in a new listing. So a decision applies to what the user was shown, or fails.
//
// Locks, outermost first:
//   - Server.deciding, held while choices are carried out
//   - Server.mu, a leaf
package repairapi
