// Package tlsverify verifies a server's certificate as Java does, for brokers and commands that connect to a broker.
package tlsverify
