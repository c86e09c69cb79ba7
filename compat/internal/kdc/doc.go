// Package kdc runs MIT's Kerberos KDC on loopback, with a realm that belongs to one test and ends with it. Programs that
// get its environment read no Kerberos file of the machine, and look up no KDC in DNS.
package kdc
