// Package certname derives the name of a user from a client certificate, exactly as Kafka does.
//
// Subject writes the distinguished name as Java's X500Principal does. Users have these names in super.users and in
// their ACLs, so every character counts, and pkix.Name.String differs in order, keywords and escapes. Rules then
// applies ssl.principal.mapping.rules (KIP-371).
//
// The package has no locks and starts no goroutines.
package certname
