// Package sockerr names the errors of sockets and pipes. On Windows, constants such as syscall.ECONNREFUSED compile but
// match no error that the system returns.
package sockerr
