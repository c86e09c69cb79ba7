// Package startstate applies the declared state of gregor.apply.file and gregor.apply.topics when a broker starts, and
// reports what it could not apply.
//
// Every node applies its own file, so the first node of a rolling restart puts a new one into force. Requests to this
// broker are not subject to ACLs, because whoever writes its settings can already name the super users. Those to the
// controller and to the registry's leader are sent as the user that the broker logs in as.
//
// The metadata has a history of the passwords and allowing ACLs that files have given. If the cluster lacks one of those,
// somebody has revoked it, and a start withholds it.
//
// Applier.following is held while changed password files are applied. One goroutine runs until everything is applied.
package startstate
