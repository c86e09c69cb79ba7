// Package security is the area that decides who a client is and what it may do. See docs/design/security.md.
//
// Read it in the order in which a connection meets it. First comes TLS:
//
//	tlsconfig   TLS configurations from the ssl.* settings, renewed files, and user names from certificates
//	certexpiry  the certificates and authorities that have expired or soon will
//
// Then the login:
//
//	authn          the login of each connection, with re-authentication and expiry
//	sasl           the steps of each mechanism, and the mechanisms of each listener
//	sasl/scram     SCRAM credentials, and the cache of all users
//	sasl/oauth     bearer tokens, checked against the keys of an identity provider
//	sasl/gssapi    Kerberos tickets, checked against a keytab, and user names from principals
//	sasl/replay    the Kerberos logins that must not be accepted again
//	sasl/revocable tells a session that its login was taken away
//	sasl/tokens    delegation tokens in the metadata tree
//	credentialapi  the requests that change SCRAM credentials and delegation tokens
//
// Then each request:
//
//	acl             ACLs, filters and the decision with its reason, without I/O
//	acl/aclstore    ACLs and their notifications in the metadata tree
//	acl/authorizer  keeps the stored ACLs in force, and serves the ACL requests
//	audit           the log of logins, denials and changes of access
//
// Beside these, protection refuses settings that lack what the data was secured with, passwordencoder encrypts the
// secrets that are set at run time, and javaregexp reads the patterns in the rules for user names.
//
// Package server/integration tests all of these in running brokers.
package security
