// Package password gets a password from a file, standard input or a prompt, so that none has to be on a command line.
// Its errors never contain the password.
package password
