// Package tickettest plays the KDC and the client of a Kerberos login. A test may change any field of a [Login] before
// it asks for the token.
package tickettest
