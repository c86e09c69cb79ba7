// Package initiator logs in at a broker with Kerberos. [New] returns the SASL mechanism GSSAPI for franz-go and for the
// connections between brokers. It gets tickets with a keytab or with the ticket cache of kinit.
//
// gokrb5 encrypts and encodes. Its client is not used: it takes no context, renews in a goroutine that has to be
// stopped, and does not check that the broker has the service's key.
//
// Locks, in order:
//
//	slot.turn: held while the KDC is asked for one host's ticket; only logins without a valid ticket wait for it
//	the locks of lockout.Guard: one login with the keytab runs at a time
//	slot.mu: never held over I/O
//
// The goroutines that ask KDCs end before the call that has started them returns.
package initiator
